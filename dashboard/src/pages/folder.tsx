import { FolderLock, FolderOpen } from "lucide-preact";
import { useRef, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { usePolled } from "../answer.ts";
import { call, isDenied } from "../api.ts";
import { isMedia } from "../capsules/kinds.ts";
import { pageOfFiles } from "../capsules/listing.ts";
import { nameIn } from "../capsules/path.ts";
import { inboxOf } from "../capsules/photo-folders.ts";
import { useSelection } from "../capsules/selection.ts";
import { Allowed } from "../components/allowed.tsx";
import { CameraOffer } from "../components/capsules/camera-offer.tsx";
import { FileList } from "../components/capsules/file-list.tsx";
import { Folders } from "../components/capsules/folders.tsx";
import { Frame } from "../components/capsules/frame.tsx";
import { Toolbar } from "../components/capsules/toolbar.tsx";
import { UploadList } from "../components/capsules/upload-list.tsx";
import { ConnectLine } from "../components/connect/line.tsx";
import { Empty } from "../components/empty.tsx";
import { lazy } from "../components/lazy.tsx";
import { Problem } from "../components/problem.tsx";
import { to } from "../route.ts";

const PAGE_ITEMS = 50;

const Gallery = lazy(() => import("../components/capsules/gallery.tsx").then((it) => it.Gallery));

type View = "grid" | "list";
/** The views that the person has chosen in this tab. */
const chosen = new Map<string, View>();

interface Props {
  folder: string;
  /** The last path of the page before. */
  after: string | null;
  /** Whether the page shows the pictures of all subfolders. */
  isTimeline?: boolean;
}

export function FolderPage(props: Props) {
  const { folder, isTimeline } = props;
  const access = useAccess();
  const name = folder === "/" ? "Files" : nameIn(folder);
  const own = access.foldersIn(folder);
  if (own.length > 0 && !own.includes(folder)) {
    return (
      <Frame title={name} path={folder}>
        <Folders parent={folder} paths={own} />
        <ConnectLine />
      </Frame>
    );
  }
  return (
    <Frame
      title={isTimeline ? "Timeline" : name}
      path={isTimeline ? `${folder}timeline` : folder}
      beside={access.may("put", folder) && <a href={to.trash(folder)}>Trash</a>}
    >
      <Contents {...props} />
      {folder === access.home && !isTimeline && <ConnectLine />}
    </Frame>
  );
}

function Contents({ folder, after, isTimeline = false }: Props) {
  // This repeats after each write, and a timeline only needs to know whether the folder is empty.
  const answer = usePolled(JSON.stringify(["folder", folder, after, isTimeline]), () =>
    isTimeline
      ? call("query:capsule.list.v1", { prefix: folder, limit: 1 })
      : pageOfFiles(folder, after, PAGE_ITEMS),
  );
  // A folder that is denied despite a grant is reserved for others.
  const isOthers = useAccess().may("list", folder) && isDenied(answer.error);
  const listing = isDenied(answer.error) ? null : answer.value;
  // Clients of S3 mark a folder with an empty capsule at its path.
  const capsules = listing?.capsules.filter(({ path }) => path !== folder) ?? [];
  const folders = listing?.folders ?? [];
  const pictures = capsules.filter(isMedia).length;
  const { view, turn } = useView(
    { folder, after },
    pictures > 0 && pictures >= capsules.length / 2,
  );
  const isGrid = isTimeline || view === "grid";
  const { selection, begin } = useSelection();
  // The view decides the buttons, and they must not move under a finger.
  if (listing === null && answer.error === null) return null;
  if (isOthers) {
    return (
      <Empty icon={FolderLock} title="This folder is private">
        <p>Only the people it is reserved for can open it.</p>
      </Empty>
    );
  }
  const firstPage = listing?.next ? "first" : null;
  const inbox = isTimeline ? inboxOf(folder) : folder;
  const switcher = !isTimeline && (isGrid || pictures > 0 || listing?.next) && (
    <button
      type="button"
      aria-label={isGrid ? "Show as a list" : "Show the pictures"}
      onClick={turn}
    >
      {isGrid ? "List" : "Pictures"}
    </button>
  );
  return (
    <>
      <Toolbar
        folder={folder}
        inbox={inbox}
        isGrid={isGrid}
        isEmpty={(listing?.capsules.length ?? 0) + folders.length === 0}
        isSelecting={selection !== null}
        select={isGrid || capsules.length > 0 ? (selection?.end ?? begin) : undefined}
      />
      <UploadList />
      <CameraOffer folder={inbox} />
      {isGrid ? (
        <Gallery scope={{ folder, recursive: isTimeline }} selection={selection}>
          {switcher}
        </Gallery>
      ) : (
        <>
          <div class="strip">
            {switcher}
            {folders.length > 0 && (
              <a class="button" href={to.timeline(folder)}>
                Timeline
              </a>
            )}
          </div>
          <Problem error={answer.error} />
          {listing && capsules.length + folders.length === 0 && (
            <NoFiles folder={folder} after={after} />
          )}
          <FileList
            folder={folder}
            folders={folders}
            page={after === null ? firstPage : "later"}
            capsules={capsules}
            selection={selection}
          />
          <Steps folder={folder} after={after} next={listing?.next ?? null} />
        </>
      )}
      {folder === "/" && !isTimeline && <Keeping />}
    </>
  );
}

/** Half is enough for a grid: an export from Google has a JSON file beside each photo. */
function useView({ folder, after }: Props, isHalfPictures: boolean) {
  const [choice, setChoice] = useState(after === null ? chosen.get(folder) : "list");
  // The grid stays when its last picture is deleted, because it has the undo.
  const wasGrid = useRef(false);
  wasGrid.current ||= isHalfPictures;
  const view: View = choice ?? (wasGrid.current ? "grid" : "list");
  const turn = () => {
    chosen.set(folder, view === "grid" ? "list" : "grid");
    setChoice(chosen.get(folder));
  };
  return { view, turn };
}

function Steps({ folder, after, next }: Props & { next: string | null }) {
  if (after === null && next === null) return null;
  return (
    <nav class="steps" aria-label="Pages of this folder">
      {after && <a href={to.capsule(folder)}>First page</a>}
      {next && <a href={to.folderAfter(folder, next)}>Next page</a>}
    </nav>
  );
}

function Keeping() {
  if (!useAccess().may("status")) return null;
  return (
    <p class="soft">
      <a href={to.policies}>Policies</a> control how files are stored and transformed.{" "}
      <a href={to.store}>Storage</a> shows whether they are intact.{" "}
      <Allowed to="zfs/datasets">
        <a href={to.datasets}>Datasets</a> are folders with snapshots.
      </Allowed>
    </p>
  );
}

function NoFiles({ folder, after }: Props) {
  const writes = useAccess().may("put", folder);
  if (after !== null) return <p class="empty">This folder has no more files.</p>;
  return (
    <Empty icon={FolderOpen} title={folder === "/" ? "No files yet" : "This folder is empty"}>
      {writes ? (
        <p>
          Press <b>Add files</b> above, or drop files on this page.
        </p>
      ) : (
        <p>Files appear here when somebody adds them.</p>
      )}
    </Empty>
  );
}
