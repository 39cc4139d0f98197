import { useState } from "preact/hooks";
import { Album } from "../../capsules/album.ts";
import { useBatch } from "../../capsules/batch.ts";
import type { Choice } from "../../capsules/choice.ts";
import { stepsOfFile } from "../../capsules/moves.ts";
import { folderOf } from "../../capsules/path.ts";
import { to } from "../../route.ts";
import { change } from "../../send.ts";
import { count, plain } from "../../words.ts";
import { Report } from "./report.tsx";

/** Puts hidden photos back where they were. */
export function UnhideForm({ choice, close }: { choice: Choice; close: () => void }) {
  const { files = [] } = choice;
  const batch = useBatch("Put back");
  const [folders, setFolders] = useState<string[]>([]);
  const unhide = async (path: string) => {
    const step = await change("action:vdfs.unhide.v1", { path });
    setFolders((known) => [...new Set([...known, folderOf(step.to)])]);
    return step;
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const tally = await batch.run(
      async () => files,
      ({ path }) => stepsOfFile(unhide(path)),
    );
    if (tally !== null) Album.drop(tally.done);
  };
  const isOpen = batch.progress.state === "idle";
  return (
    <form class="card" onSubmit={submit}>
      {isOpen && (
        <p>
          This puts {count(files.length, "file")} back, and everyone who can open the old folder
          sees it again.
        </p>
      )}
      <Report batch={batch} />
      {!batch.isBusy && (
        <div class="buttons">
          {isOpen && <button type="submit">Put it back</button>}
          <button type="button" onClick={close}>
            {isOpen ? "Cancel" : "Done"}
          </button>
          {folders.map((folder) => (
            <a key={folder} href={to.capsule(folder)}>
              Open {plain(folder)}
            </a>
          ))}
        </div>
      )}
    </form>
  );
}
