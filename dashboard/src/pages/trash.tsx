import { useState } from "preact/hooks";
import type { TrashStep } from "../capsules/types.ts";
import { Frame } from "../components/capsules/frame.tsx";
import { Versions } from "../components/capsules/versions.tsx";
import { Failure } from "../components/failure.tsx";
import { useSender } from "../send.ts";
import { count, plain } from "../words.ts";

const UNDELETE = {
  operation: "action:trash.undelete.v1",
  did: "Brought back",
  left: "with newer content stayed",
};
const EMPTY = { operation: "action:trash.empty.v1", did: "Destroyed", left: "of snapshots stayed" };

export function TrashPage({ folder }: { folder: string }) {
  const { sending, send } = useSender<TrashStep>();
  const [isAsking, setAsking] = useState(false);
  const [progress, setProgress] = useState("");
  const run = async ({ operation, did, left }: typeof EMPTY) => {
    setAsking(false);
    setProgress("");
    let [done, skipped] = [0, 0];
    let after: string | null = null;
    do {
      const step: TrashStep | null = await send(operation, { path: folder, after });
      if (step === null) return;
      done += step.capsules;
      skipped += step.skipped;
      after = step.next ?? null;
      const rest = skipped > 0 ? ` ${count(skipped, "file")} ${left}.` : "";
      setProgress(
        `${did} ${count(done, "file")}${after ? " so far. Keep this page open" : ""}.${rest}`,
      );
    } while (after !== null);
  };
  const isBusy = sending.state === "waiting";
  return (
    <Frame title="Trash" path={`${folder}trash`}>
      <div aria-live="polite">
        {progress && <p class="lead">{progress}</p>}
        <Failure sending={sending} />
      </div>
      <Versions path={folder}>
        <div class="buttons">
          <button type="button" disabled={isBusy} onClick={() => run(UNDELETE)}>
            Bring all deleted files back
          </button>
          <button
            type="button"
            disabled={isBusy}
            aria-expanded={isAsking}
            onClick={() => setAsking(!isAsking)}
          >
            Empty the trash…
          </button>
        </div>
        {isAsking && (
          <div class="card">
            <p role="alert">
              Destroy all deleted and replaced files of{" "}
              <b>{folder === "/" ? "the house" : plain(folder)}</b>? Only a backup can bring them
              back then.
            </p>
            <button type="button" class="problem" onClick={() => run(EMPTY)}>
              Destroy them
            </button>
          </div>
        )}
      </Versions>
    </Frame>
  );
}
