import { Fragment } from "preact";
import type { AutomationDevice } from "../../automations/types.ts";
import { to } from "../../route.ts";
import { seriesOf, switchWords } from "../../switches.ts";
import type { Vocabulary } from "../../titles/reword.ts";

interface Props {
  device: AutomationDevice;
  vocabulary: Vocabulary;
}

/** A device of a rule, and the other rules that have a say in it. */
export function DeviceLine({ device, vocabulary: { titles, switches } }: Props) {
  const { name, safe, other_rules: others } = device;
  return (
    <p>
      <a href={to.device(name)}>{switchWords({ series: seriesOf(name) }, switches, titles)}</a>
      {safe === "none" ? " needs no safe state" : `: its safe state is ${safe ?? "not named yet"}`}
      {others.map((other, at) => (
        <Fragment key={other}>
          {at === 0 ? ". Also switched by " : ", "}
          <a href={to.automation(other)}>{titles.automation(other)}</a>
        </Fragment>
      ))}
      .
    </p>
  );
}
