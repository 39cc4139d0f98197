// Removes a machine from the house. The node decides whether that is safe.

import { useEffect, useState } from "preact/hooks";
import { refreshAll, useAnswer } from "../../answer.ts";
import { hasCause } from "../../api.ts";
import { useCell } from "../../cell.ts";
import { asError, house } from "../../live.ts";
import { change } from "../../send.ts";
import type { Machine } from "../../types.ts";
import { plain } from "../../words.ts";
import { Confirmation } from "../confirmation.tsx";
import { Failure } from "../failure.tsx";
import { sentence } from "./without.tsx";

type Step =
  | { is: "closed" | "asking" }
  | { is: "removing"; losesFiles: boolean }
  | { is: "refused"; error: Error };

/** The effects of a machine's death that an orderly removal does not have. */
const HANDED_OVER = ["writes", "files", "puts"];

export function Removal({ machine }: { machine: Machine }) {
  const standby = standbyAfter(machine, useCell(house)?.machines ?? []);
  const [wantsStandby, setWantsStandby] = useState(true);
  const [step, setStep] = useRemoval(machine.id, wantsStandby ? standby?.id : undefined);
  const losesFiles = step.is === "refused" && hasCause(step.error, "would-lose-files");
  if (machine.here) {
    return <small class="removal">To remove it, open the page on another machine.</small>;
  }
  return (
    <div class="removal">
      <div aria-live="polite">
        {step.is === "asking" && <Consequences machine={machine} />}
        {step.is === "asking" && standby && (
          <>
            <p class="attention">With two voters left, nothing is saved while either is off.</p>
            <label class="check">
              <input
                type="checkbox"
                checked={wantsStandby}
                onChange={(event) => setWantsStandby(event.currentTarget.checked)}
              />
              Let {plain(standby.name)} follow without a vote until there is a third machine
            </label>
          </>
        )}
        {step.is === "removing" && !step.losesFiles && <Progress />}
        {step.is === "refused" && (
          <Failure sending={{ state: "failed", error: step.error, isBack: false }} />
        )}
      </div>
      {step.is === "closed" && (
        <div class="buttons">
          <button type="button" onClick={() => setStep({ is: "asking" })}>
            Remove…
          </button>
        </div>
      )}
      {(step.is === "asking" || step.is === "refused") && (
        <Confirmation
          confirms={losesFiles ? "Remove it and lose files" : "Remove it"}
          confirm={() => setStep({ is: "removing", losesFiles })}
          keep={() => setStep({ is: "closed" })}
        />
      )}
    </div>
  );
}

/** If two voters would be left, the one that is better off without a vote. */
function standbyAfter(removed: Machine, machines: Machine[]): Machine | undefined {
  const left = machines.filter(({ id, role }) => id !== removed.id && role === "voter");
  return left.length === 2 ? left.findLast(({ here }) => !here) : undefined;
}

function Consequences({ machine }: { machine: Machine }) {
  const effects = machine.without?.filter(({ part }) => !HANDED_OVER.includes(part));
  return (
    <>
      <p>
        The other machines take over its files first. Its rules, schedules, links, programs and
        private folders become yours, and it loses its access. It can come back only as a new
        machine.
      </p>
      {effects?.map((effect) => (
        <p key={effect.text} class="attention">
          {sentence(effect)}
        </p>
      ))}
    </>
  );
}

function Progress() {
  const { done_bytes = 0, left_bytes = 0 } = useAnswer("query:capsule.health.v1").value ?? {};
  const percent = Math.floor((100 * done_bytes) / (done_bytes + left_bytes));
  return (
    <p>
      The other machines are checking their copies{left_bytes > 0 && `: ${percent}%`}. Keep this
      page open.
    </p>
  );
}

/** While the step is `removing`, repeats the request for as long as the node is handing files over. */
function useRemoval(id: number, standby: number | undefined): [Step, (step: Step) => void] {
  const [step, setStep] = useState<Step>({ is: "closed" });
  useEffect(() => {
    if (step.is !== "removing") return;
    change("action:member.remove.v1", { id, lose_files: step.losesFiles })
      .then(async () => {
        if (standby !== undefined)
          await change("action:member.set.v1", { id: standby, role: "standby" });
      })
      .catch((error) => {
        const goesOn = hasCause(error, "handing-over");
        setStep(goesOn ? { ...step } : { is: "refused", error: asError(error) });
      })
      .finally(refreshAll);
  }, [id, step]);
  return [step, setStep];
}
