import { Album } from "../../capsules/album.ts";
import { useBatch } from "../../capsules/batch.ts";
import {
  type Choice,
  type Chosen,
  countWithoutTrash,
  filesOfChoice,
} from "../../capsules/choice.ts";
import { steps } from "../../capsules/moves.ts";
import { useLoaded } from "../../loaded.ts";
import { to } from "../../route.ts";
import { change } from "../../send.ts";
import { count, plain } from "../../words.ts";
import { Confirmation } from "../confirmation.tsx";
import { BatchCard } from "./batch-form.tsx";
import { Unread } from "./unread.tsx";

/** Deletes exactly the files that its question has counted. A file that has changed since then stays. */
export function DeleteForm({ choice, close }: { choice: Choice; close: () => void }) {
  const batch = useBatch("Deleted");
  const { result, again } = useLoaded(async () => {
    const files = await filesOfChoice(choice);
    return { files, withoutTrash: await countWithoutTrash(files) };
  });
  const removeEach = (files: Chosen[]) =>
    batch.run(
      async () => files,
      ({ path, revision }) => change("action:capsule.remove.v1", { path, if_revision: revision }),
    );
  const removeFolder = (files: Chosen[]) => {
    const up_to_revision = files.reduce((last, { revision }) => Math.max(last, revision), 0);
    return batch.run(
      async () => [{ path: choice.folder, files: files.length }],
      ({ path }) =>
        steps((after) => change("action:folder.remove.v1", { path, up_to_revision, after })),
    );
  };
  const remove = async (files: Chosen[]) => {
    const tally = await (choice.files ? removeEach(files) : removeFolder(files));
    Album.drop(tally?.done ?? []);
  };
  if (batch.progress.state !== "idle") {
    return (
      <BatchCard batch={batch} close={close}>
        <a href={to.trash(choice.folder)}>Open the trash</a>
      </BatchCard>
    );
  }
  const asked = result instanceof Error ? null : result;
  return (
    <section class="card" aria-label="Delete">
      <Confirmation
        confirms={asked ? `Delete ${count(asked.files.length, "file")}` : "Delete"}
        keeps="Cancel"
        isOff={!asked}
        confirm={() => asked && remove(asked.files)}
        keep={close}
      >
        {result === null && <p class="soft">Counting…</p>}
        {result instanceof Error && <Unread error={result} again={again} />}
        {asked && (
          <p role="alert">
            Delete {count(asked.files.length, "file")}
            {!choice.files && ` in ${plain(choice.folder)} and its subfolders`}?{" "}
            {asked.withoutTrash === 0 ? (
              "Deleted files go to the trash."
            ) : (
              <b class="problem">
                There is no trash for {count(asked.withoutTrash, "file")}, so this cannot be undone.
              </b>
            )}
          </p>
        )}
      </Confirmation>
    </section>
  );
}
