import { useRef, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { isDenied } from "../api.ts";
import { isPicture } from "../capsules/content.ts";
import { nameIn } from "../capsules/path.ts";
import type { Capsule } from "../capsules/types.ts";
import { AddFiles } from "../components/capsules/add-files.tsx";
import { FolderItem } from "../components/capsules/folder-item.tsx";
import { Frame } from "../components/capsules/frame.tsx";
import { UploadList } from "../components/capsules/upload-list.tsx";
import { Command } from "../components/command.tsx";
import { lazy } from "../components/lazy.tsx";
import { Share } from "../components/people/share.tsx";
import { Problem } from "../components/problem.tsx";
import { Time } from "../components/time.tsx";
import { to } from "../route.ts";
import { plain, size } from "../words.ts";

const PAGE_ITEMS = 50;

const Gallery = lazy(() => import("../components/capsules/gallery.tsx").then((it) => it.Gallery));

type View = "grid" | "list";
/** The views that the person has chosen in this tab. */
const chosen = new Map<string, View>();

interface Props {
  folder: string;
  /** The last path of the page before. */
  after: string | null;
}

export function FolderPage({ folder, after }: Props) {
  const access = useAccess();
  const title = folder === "/" ? "Files" : nameIn(folder);
  const [own, writes] = [access.foldersIn(folder), access.may("put", folder)];
  if (own.length > 0 && !own.includes(folder)) {
    return (
      <Frame title={title} path={folder}>
        <ul class="list files">
          {own.map((path) => (
            <FolderItem key={path} path={path} name={path.slice(folder.length, -1)} />
          ))}
        </ul>
      </Frame>
    );
  }
  return (
    <Frame title={title} path={folder}>
      {folder === "/" && access.may("status") && (
        <p class="lead">
          The files of this house. <a href={to.policies}>Policies</a> control how they are stored
          and transformed. <a href={to.store}>Storage</a> shows whether they are intact.{" "}
          <a href={to.datasets}>Datasets</a> are folders with snapshots.
        </p>
      )}
      {writes && <AddFiles folder={folder} />}
      <Share folder={folder} />
      <UploadList />
      <Contents folder={folder} after={after} />
      {writes && (
        <p>
          <a href={to.trash(folder)}>Trash</a>
        </p>
      )}
    </Frame>
  );
}

function Contents({ folder, after }: Props) {
  const { value, error } = useAnswer("query:capsule.list.v1", {
    prefix: folder,
    after,
    limit: PAGE_ITEMS,
  });
  const [choice, setChoice] = useState(after === null ? chosen.get(folder) : "list");
  const wasGrid = useRef(false);
  if (value === null || isDenied(error)) return <Problem error={error} />;
  // Clients of S3 mark a folder with an empty capsule at its path.
  const capsules = value.capsules.filter(({ path }) => path !== folder);
  const pictures = capsules.filter(isPicture).length;
  // The grid stays when its last picture is deleted, because it has the undo.
  wasGrid.current ||= pictures > capsules.length / 2;
  const isGrid = choice === undefined ? wasGrid.current : choice === "grid";
  const turn = () => {
    chosen.set(folder, isGrid ? "list" : "grid");
    setChoice(chosen.get(folder));
  };
  const switcher = (isGrid || pictures > 0 || value.next) && (
    <p>
      <button type="button" onClick={turn}>
        {isGrid ? "Show as a list" : "Show the pictures"}
      </button>
    </p>
  );
  if (isGrid) {
    return (
      <>
        {switcher}
        <Gallery folder={folder} />
      </>
    );
  }
  return (
    <>
      {switcher}
      <Problem error={error} />
      {capsules.length + value.folders.length === 0 && <Empty folder={folder} after={after} />}
      <ul class="list files">
        {value.folders.map((path) => (
          <FolderItem key={path} path={path} name={nameIn(path)} />
        ))}
        {capsules.map((capsule) => (
          <CapsuleItem key={capsule.path} capsule={capsule} />
        ))}
      </ul>
      {(after || value.next) && (
        <nav class="steps" aria-label="Pages of this folder">
          {after && <a href={to.capsule(folder)}>First page</a>}
          {value.next && <a href={to.folderAfter(folder, value.next)}>Next page</a>}
        </nav>
      )}
    </>
  );
}

function Empty({ folder, after }: Props) {
  const writes = useAccess().may("put", folder);
  if (after !== null) return <p class="empty">This folder has no more files.</p>;
  if (!writes) return <p class="empty">This folder is empty.</p>;
  if (folder !== "/")
    return <p class="empty">This folder is empty. Files that you add appear here.</p>;
  return (
    <div class="empty">
      <p>
        <b>There are no files yet.</b> Add a photo or any other file above, or with this command:
      </p>
      <Command>althing file put photo.jpg /photos/photo.jpg</Command>
    </div>
  );
}

function CapsuleItem({ capsule }: { capsule: Capsule }) {
  return (
    <li>
      <a href={to.capsule(capsule.path)}>
        <b>{plain(nameIn(capsule.path))}</b>
        <span class="soft">
          <Time ms={capsule.modified_us / 1_000} />
          {capsule.failure != null && <span class="problem"> · a transform failed</span>}
        </span>
        <span class="soft">{size(capsule.size)}</span>
      </a>
    </li>
  );
}
