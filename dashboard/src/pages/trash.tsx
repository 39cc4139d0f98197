import { useState } from "preact/hooks";
import { SETTINGS } from "../access.ts";
import { call } from "../api.ts";
import type { DeletedFolder, TrashStep } from "../capsules/types.ts";
import { Allowed } from "../components/allowed.tsx";
import { Frame } from "../components/capsules/frame.tsx";
import { Unread } from "../components/capsules/unread.tsx";
import { Versions } from "../components/capsules/versions.tsx";
import { Confirmation } from "../components/confirmation.tsx";
import { Failure } from "../components/failure.tsx";
import { Time } from "../components/time.tsx";
import { useLoaded } from "../loaded.ts";
import { to } from "../route.ts";
import { useSender } from "../send.ts";
import { count, plain, size } from "../words.ts";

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
const HIDDEN =
  "because others would see something that has been hidden since. You can restore each by itself.";

export function TrashPage({ folder }: { folder: string }) {
  const { sending, isBusy, send } = useSender();
  const [isAsking, setAsking] = useState(false);
  const [progress, setProgress] = useState("");
  // The folder whose restore has left earlier files out.
  const [earlier, setEarlier] = useState<string | null>(null);
  const run = async (
    { operation, did, left }: typeof UNDELETE | typeof EMPTY,
    path = folder,
    all = false,
  ) => {
    setEarlier(null);
    setAsking(false);
    setProgress("");
    let done = 0;
    let skipped = 0;
    let hidden = 0;
    let after: string | null = null;
    do {
      const step: TrashStep | null = await send(operation, {
        path,
        after,
        ...(all && { all }),
      });
      if (step === null) return;
      done += step.capsules;
      skipped += step.skipped;
      hidden += step.hidden ?? 0;
      if (step.earlier) setEarlier(path);
      after = step.next ?? null;
      const rest = skipped > 0 ? ` ${count(skipped, "file")} ${left}.` : "";
      const withheld = hidden > 0 ? ` Left ${count(hidden, "file")} in the trash, ${HIDDEN}` : "";
      setProgress(
        `${did} ${count(done, "file")}${after ? " so far. Keep this page open" : ""}.${rest}${withheld}`,
      );
    } while (after !== null);
  };
  const showFolder = ({ path, files, bytes, deleted_us }: DeletedFolder, isOffered: boolean) => (
    <li key={path}>
      <div>
        <a href={to.trash(path)}>
          <b>{plain(path)}</b>
        </a>
        <span class="soft">
          {count(files, "file")} · {size(bytes)} · deleted <Time ms={deleted_us / 1_000} />
        </span>
      </div>
      <Allowed to="put" at={path}>
        <button type="button" disabled={isBusy || !isOffered} onClick={() => run(UNDELETE, path)}>
          Restore folder
        </button>
      </Allowed>
    </li>
  );
  return (
    <Frame title="Trash" path={`${folder}trash`}>
      <div aria-live="polite">
        {progress && <p class="lead">{progress}</p>}
        {earlier && !isBusy && (
          <p>
            Files that had been deleted or renamed earlier stay in the trash.{" "}
            <button type="button" class="quiet" onClick={() => run(UNDELETE, earlier, true)}>
              Restore those too
            </button>
          </p>
        )}
        <Failure sending={sending} />
      </div>
      <Versions path={folder} showFolder={showFolder}>
        <div class="buttons">
          {/* One press must not bring back all that the house has deleted in a month. */}
          {folder !== "/" && (
            <Allowed to="put" at={folder}>
              <button type="button" disabled={isBusy} onClick={() => run(UNDELETE)}>
                Restore all deleted files
              </button>
            </Allowed>
          )}
          <Allowed to="put" at={SETTINGS}>
            <button
              type="button"
              disabled={isBusy}
              aria-expanded={isAsking}
              onClick={() => setAsking(!isAsking)}
            >
              Empty the trash…
            </button>
          </Allowed>
        </div>
        {isAsking && (
          <Emptying folder={folder} empty={() => run(EMPTY)} keep={() => setAsking(false)} />
        )}
      </Versions>
    </Frame>
  );
}

interface EmptyingProps {
  folder: string;
  empty: () => void;
  keep: () => void;
}

/** Says what emptying would destroy and what it would spare, and then asks. */
function Emptying({ folder, empty, keep }: EmptyingProps) {
  const { result, again } = useLoaded(() => call(EMPTY.operation, { path: folder, dry_run: true }));
  if (result === null) return <p class="soft">Counting…</p>;
  if (result instanceof Error) return <Unread error={result} again={again} />;
  const { capsules, bytes, skipped, spared = [] } = result;
  return (
    <div class="card">
      <p role="alert">
        Permanently delete <b>{count(capsules, "file")}</b> ({size(bytes)}) from the trash of{" "}
        <b>{folder === "/" ? "the house" : plain(folder)}</b>? After that, only a backup can bring
        them back.
      </p>
      {skipped > 0 && <p class="soft">Snapshots keep {count(skipped, "more file")}.</p>}
      {spared.length > 0 && (
        <p class="soft">The trash of these private folders stays: {plain(spared.join(", "))}</p>
      )}
      <Confirmation
        confirms="Delete them permanently"
        keeps="Keep them"
        isOff={capsules === 0}
        confirm={empty}
        keep={keep}
      />
    </div>
  );
}
