import { useState } from "preact/hooks";
import type { TrashStep } from "../capsules/types.ts";
import { Frame } from "../components/capsules/frame.tsx";
import { Versions } from "../components/capsules/versions.tsx";
import { Failure } from "../components/failure.tsx";
import { useSender } from "../send.ts";
import { count, plain } from "../words.ts";

const UNDELETE = {
  operation: "action:trash.undelete.v1",
  did: "Restored",
  left: "skipped because a newer version exists",
} as const;
const EMPTY = {
  operation: "action:trash.empty.v1",
  did: "Permanently deleted",
  left: "kept for snapshots",
} as const;

export function TrashPage({ folder }: { folder: string }) {
  const { sending, send } = useSender();
  const [isAsking, setAsking] = useState(false);
  const [progress, setProgress] = useState("");
  const run = async ({ operation, did, left }: typeof UNDELETE | typeof EMPTY) => {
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
            Restore all deleted files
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
              Permanently delete all deleted and replaced files in{" "}
              <b>{folder === "/" ? "the house" : plain(folder)}</b>? After that, they can only be
              restored from a backup.
            </p>
            <button type="button" class="problem" onClick={() => run(EMPTY)}>
              Delete them permanently
            </button>
          </div>
        )}
      </Versions>
    </Frame>
  );
}
