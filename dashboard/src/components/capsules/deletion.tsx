import { useState } from "preact/hooks";
import { nameIn } from "../../capsules/path.ts";
import { filesOf, type Photo } from "../../capsules/photo.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { type Copies, copiesOf, OtherCopies } from "./copies.tsx";

interface Deleted {
  photo: Photo;
  hasTrash: boolean;
  copies: Copies;
}

/** Deletes the photo in the viewer. `status` says so, and offers to undo it. */
export function useDeletion(onRestored: (photo: Photo) => void) {
  const [deleted, setDeleted] = useState<Deleted | null>(null);
  const [isLost, setLost] = useState(false);
  const [isSearching, setSearching] = useState(false);
  const { sending, send, ...sender } = useSender();
  const isBusy = sender.isBusy || isSearching;
  const remove = async (photo: Photo, hasTrash: boolean): Promise<boolean> => {
    if (isBusy) return false;
    // The node compares with the file, so it must search before the deletion.
    setSearching(true);
    const copies = await copiesOf([photo]);
    setSearching(false);
    // The picture of a Live Photo goes last, so its tile stays if anything fails.
    for (const { path, revision } of filesOf(photo).reverse()) {
      if (!(await send("action:capsule.remove.v1", { path, if_revision: revision }))) return false;
    }
    setDeleted({ photo, hasTrash, copies });
    setLost(false);
    return true;
  };
  const undo = async (photo: Photo) => {
    for (const { path, id } of filesOf(photo)) {
      // It was in view a moment ago, even if somebody has a private copy.
      const done = await send("action:trash.undelete.v1", { path, version: id, widen: true });
      if (done === null) return;
      if (done.capsules === 0) return setLost(true);
    }
    setDeleted(null);
    onRestored(photo);
  };
  const status = (
    <div class="deleted" aria-live="polite">
      {deleted && (
        <div class="buttons">
          <span>
            Deleted{" "}
            {filesOf(deleted.photo)
              .map(({ path }) => plain(nameIn(path)))
              .join(" and ")}
            .{isLost && " Another file has its name now, so it stays in the trash."}
          </span>
          {deleted.hasTrash && (
            <button type="button" disabled={isBusy} onClick={() => undo(deleted.photo)}>
              Undo
            </button>
          )}
        </div>
      )}
      {isSearching ? (
        <OtherCopies copies={null} />
      ) : (
        deleted && <OtherCopies copies={deleted.copies} />
      )}
      <Failure sending={sending} />
    </div>
  );
  return { remove, isBusy, status };
}
