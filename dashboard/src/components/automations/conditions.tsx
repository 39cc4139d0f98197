// The conditions of a rule on other sensors.

import { type ConditionDraft, HALFWAY } from "../../automations/draft.ts";
import type { Offers } from "../../automations/offers.ts";
import { POSITIONS } from "../../switches.ts";
import { Add, Amount, Choice, type Part, seriesOptions } from "./fields.tsx";

const IS_ON = { above: HALFWAY, below: "" };
const IS_OFF = { above: "", below: HALFWAY };

export function Conditions({ draft: { conditions }, change, offers }: Part) {
  const add = () => change({ conditions: [...conditions, { series: "", above: "", below: "" }] });
  return (
    <>
      {conditions.map((condition, at) => (
        <ConditionFields
          key={at}
          at={at}
          condition={condition}
          change={(fields) =>
            change({ conditions: conditions.with(at, { ...condition, ...fields }) })
          }
          offers={offers}
        />
      ))}
      {conditions.at(-1)?.series !== "" && <Add add={add}>Add a condition</Add>}
    </>
  );
}

interface Props {
  at: number;
  condition: ConditionDraft;
  change: (fields: Partial<ConditionDraft>) => void;
  offers: Offers;
}

function ConditionFields({ at, condition, change, offers }: Props) {
  const { series, above, below } = condition;
  const numbered = (label: string) => (at === 0 ? label : `${label}, condition ${at + 1}`);
  const unit = offers.unitOf(series);
  const isState = (series: string) => offers.kindOf(series) === "state";
  const hasPosition =
    isState(series) && [IS_ON, IS_OFF].some((it) => it.above === above && it.below === below);
  const choose = (chosen: string) => {
    if (isState(chosen)) change({ series: chosen, ...IS_ON });
    else if (hasPosition) change({ series: chosen, above: "", below: "" });
    else change({ series: chosen });
  };
  return (
    <>
      <p class="clause">
        {at === 0 ? "Only if" : "and if"}
        <Choice
          wide
          label={numbered("Only if")}
          value={series}
          options={[["", "(no other sensor)"], ...seriesOptions(offers, series)]}
          set={choose}
        />
      </p>
      {hasPosition && (
        <p class="clause detail">
          is
          <Choice
            label={numbered("Only if it is")}
            value={above === HALFWAY ? "on" : "off"}
            options={POSITIONS.map((position) => [position, position])}
            set={(position) => change(position === "on" ? IS_ON : IS_OFF)}
          />
        </p>
      )}
      {series !== "" && !hasPosition && (
        <p class="clause detail">
          <span class="together">
            is above
            <Amount
              label={numbered("Only above")}
              required={below.trim() === ""}
              unit={unit}
              value={above}
              set={(above) => change({ above })}
            />
          </span>
          <span class="together">
            is below
            <Amount
              label={numbered("Only below")}
              unit={unit}
              value={below}
              set={(below) => change({ below })}
            />
          </span>
        </p>
      )}
    </>
  );
}
