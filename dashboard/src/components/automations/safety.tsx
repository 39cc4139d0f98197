// What happens to a rule's devices when a sensor fails. Only a person can tell, so nothing is preselected.

import { useAccess } from "../../access.ts";
import type { Draft } from "../../automations/draft.ts";
import type { Offers } from "../../automations/offers.ts";
import type { Target } from "../../automations/targets.ts";
import { mayNameSafeState } from "../../devices.ts";
import { seriesOf, switchWords } from "../../switches.ts";
import { type Answers, DeviceQuestions } from "../devices/safe-state.tsx";
import { DeviceLine } from "./device-line.tsx";
import { Choice, type Part } from "./fields.tsx";

interface Props {
  target: Target;
  answers: Answers;
  set: (answers: Partial<Answers>) => void;
  offers: Offers;
}

export function TargetFields({ target, answers, set, offers }: Props) {
  const { name, command, safe, isRecorded } = target;
  const isAsked = mayNameSafeState(useAccess(), command) && safe === null;
  if (!isRecorded && !isAsked) return null;
  const title = switchWords({ series: seriesOf(name) }, offers.switches, offers.titles);
  return (
    <div class="half">
      {isRecorded && <DeviceLine device={target} vocabulary={offers} />}
      {isAsked && (
        <DeviceQuestions title={title} command={command} answers={answers} isNew set={set} />
      )}
    </div>
  );
}

export function WhenSilent({ draft, change, required }: Part & { required: boolean }) {
  const hasOff = draft.off.some(({ kind }) => kind !== "none");
  return (
    <p class="clause">
      If the sensor stops reporting,
      <Choice
        wide
        required={required}
        label="If the sensor stops reporting"
        value={draft.silent}
        options={[
          ["", "(not chosen)"],
          ["keep", "leave everything as it is"],
          ["on", "do the first action"],
          ["off", hasOff ? "do the second action" : "treat the condition as over"],
        ]}
        set={(silent) => change({ silent: silent as Draft["silent"] })}
      />
    </p>
  );
}
