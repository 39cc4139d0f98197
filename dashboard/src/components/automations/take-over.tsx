import type { Automation } from "../../automations/types.ts";
import { useSender } from "../../send.ts";
import { useTitles } from "../../titles/store.ts";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";

/** Whoever sets a rule becomes its author, so this changes no field. */
export function TakeOver({ rule, done }: { rule: Automation["rule"]; done?: () => void }) {
  const name = useTitles().automation(rule.name);
  const { sending, send, isBusy } = useSender();
  const takeOver = async () => {
    if (await send("action:automation.set.v1", { name: rule.name })) done?.();
  };
  return (
    <div>
      <Allowed to="automation" at={rule.name}>
        <button type="button" disabled={isBusy} onClick={takeOver}>
          Take over<span class="unseen"> {name}</span>
        </button>
      </Allowed>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
    </div>
  );
}
