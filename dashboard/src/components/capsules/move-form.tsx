import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { Album } from "../../capsules/album.ts";
import { isComplete, useBatch } from "../../capsules/batch.ts";
import type { Choice } from "../../capsules/choice.ts";
import {
  leavesVersions,
  type Move,
  obstacleTo,
  planMoves,
  WouldMerge,
} from "../../capsules/moves.ts";
import { folderOf, isFolder, nameIn, within } from "../../capsules/path.ts";
import { useLoaded } from "../../loaded.ts";
import { go, to } from "../../route.ts";
import { change } from "../../send.ts";
import { count, plain } from "../../words.ts";
import { PathField } from "./path-field.tsx";
import { Report } from "./report.tsx";

const OFFERED_MAX = 8;

/** Moves chosen files into a folder, or gives a whole folder a new path. */
export function MoveForm({ choice, close }: { choice: Choice; close: () => void }) {
  const { folder, files } = choice;
  const access = useAccess();
  const batch = useBatch("Moved");
  const { progress } = batch;
  const [typed, setTyped] = useState(files ? "" : nameIn(folder));
  const target = within(files ? folder : folderOf(folder), typed.trim()).replace(/\/?$/, "/");
  const isEmpty = typed.trim() === "";
  const obstacle = isEmpty ? null : obstacleTo(choice, target, access);
  const sources = files?.map(({ path }) => path) ?? [folder];
  const opens = !access.isPrivate(target) && sources.some((path) => access.isPrivate(path));
  const hides = access.isPrivate(target) && !sources.every((path) => access.isPrivate(path));
  const mayMerge =
    progress.state === "refused" &&
    progress.error instanceof WouldMerge &&
    progress.error.target === target;
  const verb = mayMerge ? "Merge the folders" : "Move the folder";
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const tally = await batch.run(() => planMoves(choice, target, { mayMerge }), move);
    if (tally === null) return;
    Album.drop(tally.done);
    if (!files && !hides && isComplete(tally)) go(to.capsule(target));
  };
  const isOpen = !batch.isBusy && progress.state !== "over";
  return (
    <form class="card" aria-label="Move" onSubmit={submit}>
      {isOpen && (
        <>
          <PathField
            label={files ? "Name of a subfolder, or a path from /" : "New name, or a path from /"}
            value={typed}
            onInput={setTyped}
          />
          {files ? (
            <Places folder={folder} choose={setTyped} />
          ) : (
            <small>
              Shared links stay at the old path, and so show nothing afterwards. The trash, grants,
              policies and other people's private folders stay there too.
            </small>
          )}
          <div aria-live="polite">
            {obstacle !== null && <p class="problem">{plain(obstacle)}</p>}
            {obstacle === null && !isEmpty && (
              <p class={opens ? "attention" : "soft"}>
                {plain(target)} is {access.isPrivate(target) ? "private" : "not private"}.
                {opens && " Others will see these files there."}
              </p>
            )}
            {hides && files && (
              <small>A photo's JSON, XMP and Live Photo files move with it.</small>
            )}
          </div>
        </>
      )}
      <Report batch={batch} />
      {progress.state === "over" && hides && (
        <>
          <InTrash folder={folder} moved={progress.tally.done} />
          <InSnapshot folder={folder} />
          <p class="soft">
            If an app or an import fills the old folder, it may put these files back there.
          </p>
        </>
      )}
      {!batch.isBusy && (
        <div class="buttons">
          {isOpen && (
            <button
              type="submit"
              disabled={isEmpty || obstacle !== null || (!files && target === folder)}
            >
              {files ? `Move ${count(files.length, "file")}` : verb}
            </button>
          )}
          <button type="button" onClick={close}>
            {isOpen ? "Cancel" : "Done"}
          </button>
          {!isOpen && <a href={to.capsule(target)}>Open {plain(target)}</a>}
        </div>
      )}
    </form>
  );
}

/** The condition also guards a file that the token cannot see, and one that comes meanwhile. A folder's mark has no bytes to lose. */
function move({ path, to }: Move): Promise<unknown> {
  return change("action:capsule.move.v1", { from: path, to, if_revision: isFolder(to) ? null : 0 });
}

/** Likely targets, because typing a path on a phone is slow. */
function Places({ folder, choose }: { folder: string; choose: (folder: string) => void }) {
  const access = useAccess();
  const inside = useAnswer("query:capsule.list.v1", { prefix: folder }).value?.folders ?? [];
  const beside =
    useAnswer("query:capsule.list.v1", { prefix: folderOf(folder) }).value?.folders ?? [];
  const places = [...new Set([...access.privateFolders, ...inside, ...beside])].filter(
    (place) => place !== folder && access.may("put", place),
  );
  if (places.length === 0) return null;
  return (
    <div class="strip">
      {places.slice(0, OFFERED_MAX).map((place) => (
        <button key={place} type="button" onClick={() => choose(place)}>
          {plain(place)}
          {access.isPrivate(place) && " (private)"}
        </button>
      ))}
    </div>
  );
}

function InSnapshot({ folder }: { folder: string }) {
  const { value } = useAnswer("query:folder.snapshots.v1", { path: folder });
  const [newest] = value?.snapshots.toSorted((one, other) => other.index - one.index) ?? [];
  if (newest === undefined) return null;
  return (
    <p class="attention">
      The snapshot {plain(newest.name)} keeps what {plain(newest.folder)} had then. Owners can bring
      that back until the snapshot is removed.
    </p>
  );
}

function InTrash({ folder, moved }: { folder: string; moved: string[] }) {
  const { result } = useLoaded(() => leavesVersions(folder, moved));
  if (result instanceof Error) {
    return <p class="soft">The page could not check the trash for earlier versions.</p>;
  }
  if (!result) return null;
  return (
    <p class="attention">
      Earlier versions of these files stay open to others in{" "}
      <a href={to.trash(folder)}>the trash</a>, until an owner empties it.
    </p>
  );
}
