import { Trash2 } from "lucide-preact";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useAnswer } from "../../answer.ts";
import { kindOf } from "../../capsules/kinds.ts";
import { folderOf, nameIn, subfolderOf } from "../../capsules/path.ts";
import type { DeletedFolder, Version } from "../../capsules/types.ts";
import { to } from "../../route.ts";
import { useSender } from "../../send.ts";
import { useSettled } from "../../settled.ts";
import { plain, size } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { Empty } from "../empty.tsx";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";
import { Time } from "../time.tsx";
import { PageButtons } from "./pages.tsx";
import { Thumbnail } from "./thumbnail.tsx";

const UNDELETE = "action:trash.undelete.v1";
const PAGE_ITEMS = 50;
/** A policy may name a time beyond the dates of JavaScript. */
const LAST_DATE_MS = 8.64e15;

interface Props {
  path: string;
  /** Whether `path` is one file. Its page says nothing if there is no version to show. */
  exact?: boolean;
  /** Stands above a list that has versions. */
  children: ComponentChildren;
  /** Shows a folder that was deleted as a whole. Without this, its files are listed. */
  showFolder?: (folder: DeletedFolder, isOffered: boolean) => ComponentChildren;
}

/** The versions of a file or folder that are in the trash. */
export function Versions({ path, exact = false, children, showFolder }: Props) {
  const [after, setAfter] = useState<string | null>(null);
  // The replaced version takes the row of the restored one, so a second click would undo the first.
  const [swapped, setSwapped] = useState<string | null>(null);
  const { value, error } = useAnswer("query:trash.list.v1", {
    path,
    exact,
    by_folder: showFolder !== undefined,
    after,
    limit: PAGE_ITEMS,
  });
  const versions = value?.versions ?? [];
  const folders = value?.folders ?? [];
  const isEmpty = versions.length + folders.length === 0;
  // When a row goes, the next one moves under the pointer.
  const isSettled = useSettled(
    [...folders, ...versions].map((it) => it.path + it.deleted_us).join(),
  );
  return (
    <>
      {!exact && <Problem error={error} />}
      {swapped !== null && (
        <p role="status">
          The earlier version of {plain(nameIn(swapped))} is back.{" "}
          <button type="button" class="quiet" onClick={() => setSwapped(null)}>
            Choose another version
          </button>
        </p>
      )}
      {!exact && value && isEmpty && (
        <Empty icon={Trash2} title="The trash is empty">
          Deleted and replaced files stay in the trash for 30 days, unless a policy says otherwise.
        </Empty>
      )}
      {!isEmpty && children}
      <ul class="list versions">
        {showFolder && folders.map((folder) => showFolder(folder, isSettled))}
        {versions.map((version) => (
          <Item
            key={`${version.path} ${version.id} ${version.deleted_us}`}
            version={version}
            shown={exact ? folderOf(path) : path}
            isOffered={isSettled && version.path !== swapped}
            onSwapped={setSwapped}
          />
        ))}
      </ul>
      <PageButtons after={after} next={value?.next ?? null} open={setAfter} />
    </>
  );
}

interface ItemProps {
  version: Version;
  /** The folder whose trash the list shows. */
  shown: string;
  isOffered: boolean;
  /** The version has taken the place of another. */
  onSwapped: (path: string) => void;
}

function Item({ version, shown, isOffered, onSwapped }: ItemProps) {
  const { path, id, size: bytes, deleted_us, until_us, replaced } = version;
  const [isHidden, setHidden] = useState(false);
  const { sending, isBusy, send } = useSender<typeof UNDELETE>(({ capsules, hidden = 0 }) => {
    setHidden(hidden > 0);
    if (replaced && capsules > 0) onSwapped(path);
  });
  const restore = (widen: boolean) =>
    send(UNDELETE, { path, version: id, replace: replaced, widen });
  const kind = kindOf({ path });
  return (
    <li>
      {kind && (
        <Thumbnail
          picture={{ path, kind, deleted: id, size: bytes, revision: 0, transforms: [] }}
        />
      )}
      <div>
        <a href={to.capsule(path)}>
          <span class="soft">{plain(folderOf(path))}</span>
          <b>{plain(nameIn(path))}</b>
        </a>
        <span class="soft">
          {size(bytes)} · {replaced ? "replaced" : "deleted"} <Time ms={deleted_us / 1_000} /> ·
          kept until <Time ms={Math.min(until_us / 1_000, LAST_DATE_MS)} />
        </span>
        {folderOf(path) !== shown && (
          <a href={to.trash(subfolderOf(shown, path))}>
            Trash of {plain(subfolderOf(shown, path))}
          </a>
        )}
        {isHidden && (
          <p class="attention" role="alert">
            This file has been hidden. Others would see it again in {plain(folderOf(path))}.{" "}
            <button type="button" class="quiet" disabled={isBusy} onClick={() => restore(true)}>
              Restore it anyway
            </button>
          </p>
        )}
        <Failure sending={sending} />
      </div>
      <Allowed to="put" at={path}>
        <button type="button" disabled={!isOffered || isBusy} onClick={() => restore(false)}>
          {replaced ? "Restore this version" : "Restore"}
        </button>
      </Allowed>
    </li>
  );
}
