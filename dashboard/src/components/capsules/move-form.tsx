import { useRef, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { Album } from "../../capsules/album.ts";
import { isComplete, useBatch } from "../../capsules/batch.ts";
import type { Choice } from "../../capsules/choice.ts";
import { hides, NeedsConsent, objectionTo, planMoves, stepsOf } from "../../capsules/moves.ts";
import { commonFolder, folderOf, lacksName, nameIn, within } from "../../capsules/path.ts";
import { inboxOf } from "../../capsules/photo-folders.ts";
import { go, to } from "../../route.ts";
import { count, plain } from "../../words.ts";
import { BatchForm } from "./batch-form.tsx";
import { PathField } from "./path-field.tsx";

const OFFERED_MAX = 8;

/** Moves chosen files into a folder, or gives a whole folder a new path. */
export function MoveForm({ choice, close }: { choice: Choice; close: () => void }) {
  const { folder, files } = choice;
  const access = useAccess();
  const batch = useBatch("Moved");
  const { progress } = batch;
  const [typed, setTyped] = useState(files ? "" : nameIn(folder));
  const base = baseOf(choice);
  const target = within(base, typed.trim()).replace(/\/?$/, "/");
  const isEmpty = typed.trim() === "";
  const isNameless = !isEmpty && lacksName(target);
  const isHiding = useRef(false);
  const refusal = progress.state === "refused" ? progress.error : null;
  const asked = refusal instanceof NeedsConsent && refusal.target === target ? refusal : null;
  const widen = asked !== null && asked.exposure !== null;
  const prepare = async () => {
    const plan = await planMoves(choice, target);
    const objection = objectionTo(plan, target);
    // The second press agrees only to what the person has read.
    if (objection !== null && objection.message !== asked?.message) throw objection;
    isHiding.current = hides(plan);
    return plan.moves;
  };
  const start = async () => {
    const tally = await batch.run(prepare, (move) => stepsOf(move, { widen }));
    if (tally === null) return;
    Album.drop(tally.done);
    if (!files && !isHiding.current && isComplete(tally)) go(to.capsule(target));
  };
  const isUnfinished = progress.state === "over" && !files && !isComplete(progress.tally);
  const notes = (
    <>
      {isUnfinished && <p class="soft">To finish, move the folder to the same place again.</p>}
      {isHiding.current && <Traces folder={folder} />}
    </>
  );
  return (
    <BatchForm
      batch={batch}
      label="Move"
      submits={verbFor(choice, asked)}
      start={start}
      close={close}
      isOff={isEmpty || isNameless || (!files && target === folder)}
      notes={notes}
      links={<a href={to.capsule(target)}>Open {plain(target)}</a>}
    >
      <PathField
        label={files ? "Name of a subfolder, or a path from /" : "New name, or a path from /"}
        value={typed}
        onInput={setTyped}
      />
      {files ? (
        <Places folder={base} choose={setTyped} />
      ) : (
        <small>
          Permissions, snapshots and other people's private folders stay at the old path.
        </small>
      )}
      <div aria-live="polite">
        {isNameless && <p class="problem">Each folder in the path needs a name.</p>}
        {!isNameless && !isEmpty && (
          <p class="soft">
            {plain(target)} is {access.isPrivate(target) ? "private" : "not private"}.
          </p>
        )}
        {files && access.isPrivate(target) && !access.isPrivate(folder) && (
          <small>
            A photo's previews and its raw, JSON, XMP and Live Photo files move with it.
          </small>
        )}
      </div>
    </BatchForm>
  );
}

/** The folder in which a typed name is meant. The timeline of all photos is no folder that a person thinks of. */
function baseOf({ folder, files }: Choice): string {
  if (!files) return folderOf(folder);
  const paths = files.map(({ path }) => path);
  if (folder !== "/" || paths.every((path) => folderOf(path) === "/")) return folder;
  return inboxOf(commonFolder(paths) ?? folder);
}

function verbFor({ files }: Choice, asked: NeedsConsent | null): string {
  if (asked !== null) return asked.exposure === null ? "Merge the folders" : "Move and share";
  return files ? `Move ${count(files.length, "file")}` : "Move the folder";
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

/** Says how files that have left `folder` for a private one could still be seen. */
export function Traces({ folder }: { folder: string }) {
  return (
    <>
      <InSnapshot folder={folder} />
      <p class="soft">
        If an app or an import fills the old folder, it may put these files back there.
      </p>
    </>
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
