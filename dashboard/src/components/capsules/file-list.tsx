import { useAnswer } from "../../answer.ts";
import { nameIn } from "../../capsules/path.ts";
import type { Selection } from "../../capsules/selection.ts";
import type { Capsule } from "../../capsules/types.ts";
import { to } from "../../route.ts";
import { plain, size } from "../../words.ts";
import { Time } from "../time.tsx";
import { FileIcon } from "./file-icon.tsx";
import { Folders } from "./folders.tsx";
import { SelectionBar } from "./selection-bar.tsx";

interface Props {
  folder: string;
  folders: string[];
  /** Null if the folder has only this page. */
  page: "first" | "later" | null;
  capsules: Capsule[];
  selection: Selection | null;
}

/** One page of a folder, by name. */
export function FileList({ folder, folders, page, capsules, selection }: Props) {
  return (
    <>
      {selection && <SelectionBar folder={folder} items={capsules} selection={selection} />}
      {!selection &&
        (page === null ? (
          <Folders parent={folder} paths={folders} />
        ) : (
          <FoldersFirst folder={folder} folders={folders} page={page} />
        ))}
      <ul class="list files">
        {capsules.map((capsule, at) => (
          <li key={capsule.path}>
            {selection ? (
              <label class="check">
                <input
                  type="checkbox"
                  checked={selection.paths.has(capsule.path)}
                  onClick={(event) => selection.toggle(capsules, at, event)}
                />
                <b>{plain(nameIn(capsule.path))}</b>
              </label>
            ) : (
              <FileLink capsule={capsule} />
            )}
          </li>
        ))}
      </ul>
    </>
  );
}

/** A listing mixes subfolders with the files by name. The summary of the folder's timeline names them all. */
function FoldersFirst({ folder, folders, page }: Pick<Props, "folder" | "folders" | "page">) {
  const { value } = useAnswer("query:media.timeline.v1", { path: folder, limit: 0 });
  const all = new Set(value?.summary?.folders);
  const others = folders.filter((path) => !all.has(path));
  return <Folders parent={folder} paths={page === "first" ? [...all, ...others].sort() : others} />;
}

function FileLink({ capsule }: { capsule: Capsule }) {
  return (
    <a href={to.capsule(capsule.path)}>
      <FileIcon file={capsule} />
      <b>{plain(nameIn(capsule.path))}</b>
      <span class="soft">
        <Time ms={capsule.modified_us / 1_000} />
        {capsule.failure != null && <span class="problem"> · a transform failed</span>}
      </span>
      <span class="soft">{size(capsule.size)}</span>
    </a>
  );
}
