// The parts of a rule that the form folds away.

import { canLast, followsSun, hasLimit } from "../../automations/draft.ts";
import { Conditions } from "./conditions.tsx";
import { Check, Choice, Duration, type Part, spanOptions, Text } from "./fields.tsx";
import { Days, Place, TimeOfDay } from "./times.tsx";

const GAPS_SECONDS = [0, 10, 60, 300, 900, 3_600, 86_400];
const STAYS_SECONDS = [30, 60, 120, 180, 300, 600, 900, 1_800, 3_600];

export function RareParts(part: Part) {
  const { draft, change, offers } = part;
  const { from, to, gapSeconds } = draft;
  return (
    <>
      <p class="clause">
        Only between
        <TimeOfDay
          label="Only from"
          required={to !== ""}
          value={from}
          set={(from) => change({ from })}
        />
        and
        <TimeOfDay
          label="Only until"
          required={from !== ""}
          value={to}
          set={(to) => change({ to })}
        />
      </p>
      {draft.subject !== "time" && <Days {...part} />}
      <Conditions {...part} />
      {draft.subject === "need" && (
        <p class="clause">
          Only problems whose ID starts with
          <Text
            label="Start of the problem's ID"
            placeholder="backup"
            value={draft.need}
            set={(need) => change({ need })}
          />
        </p>
      )}
      {hasLimit(draft) && (
        <p class="clause">
          <Check
            words="Only after it has been otherwise, as when a washing machine finishes"
            isOn={draft.crossing}
            set={(crossing) => change({ crossing })}
          />
        </p>
      )}
      {canLast(draft) && (
        <p class="clause">
          When it is over, stay on for
          <Duration
            label="Stay on for"
            among={STAYS_SECONDS}
            unset="no longer"
            seconds={draft.staySeconds}
            set={(staySeconds) => change({ staySeconds })}
          />
        </p>
      )}
      <p class="clause">
        Before switching again, wait
        <Choice
          label="Minimum time before switching again"
          value={String(gapSeconds)}
          options={spanOptions(GAPS_SECONDS, gapSeconds)}
          set={(seconds) => change({ gapSeconds: Number(seconds) })}
        />
      </p>
      <p class="clause">
        Times are in
        <Text
          label="Time zone"
          placeholder="UTC"
          value={draft.zone}
          set={(zone) => change({ zone })}
        />
      </p>
      {followsSun(draft) && offers.hasPlace && draft.place && <Place {...part} />}
    </>
  );
}
