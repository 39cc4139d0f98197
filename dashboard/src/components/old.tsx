import { useState } from "preact/hooks";
import { Away } from "../api.ts";
import { useCell } from "../cell.ts";
import { link, tryNow } from "../live.ts";
import { WhyNotMoved } from "./moved.tsx";
import { Problem } from "./problem.tsx";
import { Time } from "./time.tsx";

/** Says that what is shown is old, since when, and why. */
export function Old() {
  const now = useCell(link);
  if (now.state !== "away") return null;
  return (
    <aside class="notice" aria-label="Connection">
      {now.since !== null && (
        <b>
          What you see is from <Time ms={now.since} />.
        </b>
      )}
      {now.error instanceof Away ? <span>{now.error.message}</span> : <Problem error={now.error} />}
      {now.error instanceof Away && <WhyNotMoved />}
      <TryNow />
    </aside>
  );
}

const ATTEMPTS = { idle: "", trying: "Trying…", failed: "Still no answer." };

function TryNow() {
  const [state, setState] = useState<keyof typeof ATTEMPTS>("idle");
  const retry = () => {
    setState("trying");
    tryNow().catch(() => setState("failed"));
  };
  return (
    <div class="buttons">
      <button type="button" disabled={state === "trying"} onClick={retry}>
        Try now
      </button>
      <small role="status">{ATTEMPTS[state]}</small>
    </div>
  );
}
