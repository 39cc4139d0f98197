// Further sensors for the limit of a rule.

import type { Offers } from "../../automations/offers.ts";
import { count } from "../../words.ts";
import { Add, Choice, type Option, type Part, Remove, seriesOptions } from "./fields.tsx";

const JOINS: Option[] = [
  ["any", "any one of them"],
  ["all", "each of them"],
];

export function MoreSeries({ draft: { series, alsoSeries, all }, change, offers }: Part) {
  const set = (next: string[]) => change({ alsoSeries: next, all: all && next.length > 0 });
  const isUnused = (it: string) => it !== series && !alsoSeries.includes(it);
  const unused = offers.series.filter(
    (it) => isUnused(it) && offers.kindOf(it) === offers.kindOf(series),
  );
  const alike = unused.filter((it) => areAlike(it, series, offers));
  const chosen = alsoSeries.filter((it) => it !== "");
  return (
    <>
      {alsoSeries.map((each, at) => (
        <p key={at} class="clause">
          {all ? "and" : "or"}
          <Choice
            wide
            required
            label={`Sensor ${at + 2}`}
            value={each}
            options={seriesOptions({ ...offers, series: unused }, each)}
            set={(next) => set(alsoSeries.with(at, next))}
          />
          <Remove label={`Sensor ${at + 2}`} remove={() => set(alsoSeries.toSpliced(at, 1))} />
        </p>
      ))}
      {unused.length > 0 && (
        <p class="clause">
          <Add add={() => set([...alsoSeries, ""])}>Add a sensor</Add>
          {alike.length > 0 && (
            <Add add={() => set([...chosen, ...alike])}>
              Add all of this kind ({count(alike.length, "other")})
            </Add>
          )}
        </p>
      )}
      {alsoSeries.length > 0 && (
        <p class="clause">
          <Choice
            label="Any or all"
            value={all ? "all" : "any"}
            options={JOINS}
            set={(join) => change({ all: join === "all" })}
          />
        </p>
      )}
    </>
  );
}

/** The unit alone would not tell a battery from a humidity. */
function areAlike(one: string, other: string, { unitOf }: Offers): boolean {
  return one.split("/").at(-1) === other.split("/").at(-1) && unitOf(one) === unitOf(other);
}
