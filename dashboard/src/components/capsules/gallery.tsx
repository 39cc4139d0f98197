import { Images } from "lucide-preact";
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { isDenied, needsUpgrade } from "../../api.ts";
import { Album, type Scope } from "../../capsules/album.ts";
import type { Choice } from "../../capsules/choice.ts";
import { CAPSULES_MAX } from "../../capsules/listing.ts";
import { folderOf } from "../../capsules/path.ts";
import { filesOf, type Photo } from "../../capsules/photo.ts";
import { usePicking } from "../../capsules/picking.ts";
import type { Selection } from "../../capsules/selection.ts";
import { positionOf, type Timeline } from "../../capsules/timeline.ts";
import { useViewed } from "../../capsules/viewed.ts";
import { useCell } from "../../cell.ts";
import { to } from "../../route.ts";
import { count, number } from "../../words.ts";
import { Empty } from "../empty.tsx";
import { Problem } from "../problem.tsx";
import { useDeletion } from "./deletion.tsx";
import { Folders } from "./folders.tsx";
import { Grid } from "./grid.tsx";
import { SelectionBar, Sheet } from "./selection-bar.tsx";
import type { Task } from "./task-form.tsx";
import { Viewer } from "./viewer.tsx";

interface Props {
  scope: Scope;
  selection: Selection | null;
  /** What to do while there are no photos. */
  advice?: ComponentChildren;
  /** The way to another view. */
  children?: ComponentChildren;
}

/** The pictures and videos of a folder, and the viewer. */
export function Gallery({ scope, selection, advice, children }: Props) {
  const { folder } = scope;
  const album = Album.of(scope);
  useEffect(() => album.follow(), [album]);
  const { timeline, error } = useCell(album.shown);
  if (isDenied(error)) return <Problem error={error} />;
  // An older member cannot say which of the loaded photos have been hidden since.
  if (timeline === null || needsUpgrade(error)) {
    return (
      <>
        <div class="strip">{children}</div>
        <Problem error={error} />
        {error === null && <p class="soft">Looking for photos…</p>}
      </>
    );
  }
  const { folders, complete } = timeline.summary;
  return (
    <>
      <Problem error={error} />
      {!complete && (
        <p class="attention">
          The grid covers only the first {number(CAPSULES_MAX)} files by name. Open a subfolder, or
          search for a date.
        </p>
      )}
      <div class="strip">
        {children}
        {folders.length > 0 && (
          <a class="button" href={to.timeline(folder)}>
            Timeline
          </a>
        )}
        <Summary timeline={timeline} />
        <Folders parent={folder} paths={folders} />
      </div>
      <Photos folder={folder} album={album} timeline={timeline} selection={selection} />
      {timeline.total === 0 && (
        <Empty icon={Images} title="No photos yet">
          {advice ?? <p>Photos and videos appear here, sorted by the day they were taken.</p>}
        </Empty>
      )}
    </>
  );
}

function Summary({ timeline }: { timeline: Timeline }) {
  const { videos, others } = timeline.summary;
  return (
    <small>
      {count(timeline.total - videos, "picture")}
      {videos > 0 && `, ${count(videos, "video")}`}
      {others > 0 && `, ${count(others, "other item")}`}
    </small>
  );
}

interface PhotosProps {
  folder: string;
  selection: Selection | null;
  album: Album;
  timeline: Timeline;
}

/** A form for the photo in the viewer. It outlives the viewer, which closes when the last photo is hidden. */
interface OpenTask {
  task: Task;
  choice: Choice;
}

function Photos({ folder, album, timeline, selection }: PhotosProps) {
  const viewed = useViewed();
  const [form, setForm] = useState<OpenTask | null>(null);
  // Hiding a photo turns to its neighbour, even if the form is closed before the album has noticed.
  const [hiding, setHiding] = useState<{ path: string; next: string | undefined } | null>(null);
  const successor = hiding?.path === viewed.path ? hiding.next : undefined;
  const open = useOpenPhoto(album, timeline, viewed, successor);
  const focus = useLastViewed(open?.at ?? -1);
  const picking = usePicking(album, timeline, selection);
  const picked = useCell(album.picked);
  const items = useMemo(() => [...picked.values()], [picked]);
  const deletion = useDeletion((back) => {
    Album.refresh();
    viewed.turnTo(back.path);
  });
  const beside = (by: number) => open && timeline.photos.get(open.at + by);
  const remove = async (hasTrash: boolean) => {
    if (!open || !(await deletion.remove(open.photo, hasTrash))) return;
    const next = beside(1) ?? beside(-1);
    if (next) viewed.turnTo(next.path);
    Album.drop([open.photo.path]);
  };
  const begin = (task: Task, photo: Photo) => {
    const choice = { folder: folderOf(photo.path), files: filesOf(photo) };
    setForm({ task, choice });
    if (task === "Hide" || task === "Unhide")
      setHiding({ path: photo.path, next: (beside(1) ?? beside(-1))?.path });
  };
  const selectAll = () => picking?.set({ first: 0, end: timeline.total }, true);
  return (
    <>
      {selection && (
        <SelectionBar
          folder={folder}
          items={items}
          selection={selection}
          whole={{ count: timeline.total, select: selectAll }}
          hasDates
        >
          {picking?.isLoading && <p class="soft">Selecting…</p>}
          <Problem error={picking?.error ?? null} />
        </SelectionBar>
      )}
      {!open && deletion.status}
      <Grid
        timeline={timeline}
        onScroll={(span) => album.scrollTo(span)}
        focus={focus}
        picking={picking}
        open={({ path }) => viewed.open(path)}
      />
      {open && (
        <Viewer
          {...open}
          count={timeline.total}
          step={(by) => viewed.turnTo((beside(by) ?? open.photo).path)}
          remove={remove}
          isRemoving={deletion.isBusy}
          begin={(task) => begin(task, open.photo)}
          isCovered={form !== null}
          close={viewed.close}
        >
          {deletion.status}
        </Viewer>
      )}
      {form && <Sheet task={form.task} choice={form.choice} close={() => setForm(null)} />}
    </>
  );
}

interface OpenPhoto {
  photo: Photo;
  at: number;
}

/** The photo in the viewer. The previous one stays while its successor loads. */
function useOpenPhoto(
  album: Album,
  timeline: Timeline,
  { path, turnTo, close }: ReturnType<typeof useViewed>,
  successor: string | undefined,
): OpenPhoto | null {
  const last = useRef<OpenPhoto | null>(null);
  const { absent } = useCell(album.shown);
  const isGone = path !== null && path === absent;
  const hasSuccessor = successor !== undefined;
  useLayoutEffect(() => album.view(path), [album, path]);
  // A photo that another person has deleted must not open again when it comes back.
  useLayoutEffect(() => {
    if (!isGone) return;
    if (hasSuccessor) turnTo(successor);
    else close();
  }, [isGone]);
  const at = positionOf(timeline, path) ?? -1;
  const photo = timeline.photos.get(at);
  if (photo) last.current = { photo, at };
  else if (path === null || (isGone && !hasSuccessor)) last.current = null;
  return last.current;
}

/** The place of the photo that the viewer showed when it closed. `at` is negative while it is closed. */
function useLastViewed(at: number): { at: number } | null {
  const last = useRef(at);
  const [closed, setClosed] = useState<{ at: number } | null>(null);
  useLayoutEffect(() => {
    if (at < 0 && last.current >= 0) setClosed({ at: last.current });
    last.current = at;
  }, [at]);
  return closed;
}
