import { useState } from "preact/hooks";
import type { Device } from "../../devices.ts";
import { useSender } from "../../send.ts";
import { POSITIONS, positionWords } from "../../switches.ts";
import { Duration } from "../automations/fields.tsx";
import { Failure } from "../failure.tsx";

export const HOLDS_SECONDS = [300, 900, 1_800, 3_600, 10_800, 28_800, 86_400, 604_800, 2_592_000];

/** Switches a device by hand, or hands it back to its rules. */
export function ByHand({ device }: { device: Device }) {
  const { name, command, safe, releasable, rules, extensions = [] } = device;
  const [isForEver, setForEver] = useState(false);
  const hasRules = rules.length + extensions.length > 0;
  const { sending, send, isBusy } = useSender();
  const [seconds, setSeconds] = useState<number | null>(null);
  return (
    <div class="switch">
      <div class="buttons">
        {POSITIONS.map((state) => (
          <button
            key={state}
            type="button"
            disabled={isBusy}
            onClick={() =>
              send("action:switch.turn.v1", {
                name,
                state,
                for_seconds: isForEver ? null : seconds,
                for_ever: isForEver,
              })
            }
          >
            Switch {positionWords(state, command)}
          </button>
        ))}
        {/* The node ends a change only for a device that it controls. */}
        {safe !== null && !isForEver && (
          <span class="buttons">
            for
            <Duration
              label="For how long"
              among={HOLDS_SECONDS}
              unset="the usual time"
              seconds={seconds}
              set={setSeconds}
            />
          </span>
        )}
        {safe !== null && (
          <label class="check">
            <input
              type="checkbox"
              checked={isForEver}
              onChange={(event) => setForEver(event.currentTarget.checked)}
            />
            until I say otherwise
          </label>
        )}
        {releasable && (
          <button
            type="button"
            disabled={isBusy}
            onClick={() => send("action:switch.release.v1", { name })}
          >
            {hasRules || safe === "none" ? "Hand back to its rules" : "Back to its safe state"}
          </button>
        )}
      </div>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
    </div>
  );
}
