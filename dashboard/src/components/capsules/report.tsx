import { type Batch, type Tally, unreported } from "../../capsules/batch.ts";
import { useCell } from "../../cell.ts";
import { count, number, plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Some } from "../some.tsx";
import { Unread } from "./unread.tsx";

/** The progress of a batch, and then its outcome. */
export function Report({ batch, mayStop }: { batch: Batch; mayStop?: boolean }) {
  const { did, progress, isBusy, stop } = batch;
  return (
    <>
      {isBusy && (
        <div class="apart">
          {progress.state === "working" ? (
            <progress
              aria-label={did}
              max={progress.tally.total}
              value={progress.tally.done.length}
            />
          ) : (
            <progress aria-label="Preparing" />
          )}
          <button type="button" disabled={!mayStop} onClick={stop}>
            Stop
          </button>
        </div>
      )}
      <div aria-live="polite">
        {progress.state === "refused" && <Unread error={progress.error} />}
        {progress.state === "over" && <Outcome did={did} tally={progress.tally} />}
      </div>
    </>
  );
}

/** The outcome of a batch that has ended short while the person was elsewhere. */
export function Unreported() {
  const outcome = useCell(unreported);
  if (outcome === null) return null;
  const close = () => {
    unreported.value = null;
  };
  return (
    <div class="notice" role="alert">
      <Outcome {...outcome} />
      <button type="button" onClick={close}>
        Close
      </button>
    </div>
  );
}

function Outcome({ did, tally: { total, done, failures } }: { did: string; tally: Tally }) {
  const untried = total - done.length - failures.length;
  return (
    <>
      <p>
        {did} {done.length < total && `${number(done.length)} of `}
        {count(total, "file")}.{untried > 0 && ` Stopped with ${count(untried, "file")} to go.`}
      </p>
      <Some items={failures} first={5} noun="failures">
        {(shown) => (
          <ul class="named">
            {shown.map(({ path, error }) => (
              <li key={path}>
                {plain(path)}
                <Failure sending={{ state: "failed", error, isBack: false }} />
              </li>
            ))}
          </ul>
        )}
      </Some>
    </>
  );
}
