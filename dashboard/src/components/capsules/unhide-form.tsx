import { useState } from "preact/hooks";
import { Album } from "../../capsules/album.ts";
import { useBatch } from "../../capsules/batch.ts";
import type { Choice } from "../../capsules/choice.ts";
import { stepsOfFile } from "../../capsules/moves.ts";
import { folderOf } from "../../capsules/path.ts";
import { to } from "../../route.ts";
import { change } from "../../send.ts";
import { count, plain } from "../../words.ts";
import { BatchForm } from "./batch-form.tsx";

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
  const start = async () => {
    const tally = await batch.run(
      async () => files,
      ({ path }) => stepsOfFile(unhide(path)),
    );
    if (tally !== null) Album.drop(tally.done);
  };
  const links = folders.map((folder) => (
    <a key={folder} href={to.capsule(folder)}>
      Open {plain(folder)}
    </a>
  ));
  return (
    <BatchForm
      batch={batch}
      label="Unhide"
      submits="Put it back"
      start={start}
      close={close}
      links={links}
    >
      <p>
        This puts {count(files.length, "file")} back, and everyone who can open the old folder sees
        it again.
      </p>
    </BatchForm>
  );
}
