import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { isDenied } from "../../api.ts";
import { Album, type Contents } from "../../capsules/album.ts";
import { CAPSULES_MAX } from "../../capsules/listing.ts";
import { nameIn } from "../../capsules/path.ts";
import type { Photo } from "../../capsules/photo.ts";
import type { Selection } from "../../capsules/selection.ts";
import { useViewed } from "../../capsules/viewed.ts";
import { useCell } from "../../cell.ts";
import { to } from "../../route.ts";
import { count, number, plain } from "../../words.ts";
import { Problem } from "../problem.tsx";
import { useDeletion } from "./deletion.tsx";
import { Grid } from "./grid.tsx";
import { SelectionBar } from "./selection-bar.tsx";
import { Viewer } from "./viewer.tsx";

const FOLDERS_MAX = 50;

interface Props {
  folder: string;
  /** Whether the pictures of subfolders show too. */
  isTimeline: boolean;
  selection: Selection | null;
  /** The way to another view. */
  children: ComponentChildren;
}

/** The pictures and videos of a folder, and the viewer. */
export function Gallery({ folder, isTimeline, selection, children }: Props) {
  const album = Album.of({ folder, recursive: isTimeline });
  useEffect(() => album.follow(), [album]);
  const { contents, listed, error } = useCell(album.shown);
  if (isDenied(error)) return <Problem error={error} />;
  if (contents === null) {
    return (
      <>
        <div class="strip">{children}</div>
        <Problem error={error} />
        <p class="soft">Reading the folder… {listed > 0 && count(listed, "file")}</p>
      </>
    );
  }
  const { photos, folders, isCut } = contents;
  return (
    <>
      <Problem error={error} />
      {isCut && (
        <p class="attention">
          The grid covers only the first {number(CAPSULES_MAX)} files by name. Open a subfolder, or
          search for a date.
        </p>
      )}
      {selection && <SelectionBar folder={folder} items={photos} selection={selection} hasDates />}
      <Photos album={album} photos={photos} selection={selection}>
        {children}
        {folders.length > 0 && (
          <a class="button" href={to.timeline(folder)}>
            Timeline
          </a>
        )}
        {folders.slice(0, FOLDERS_MAX).map((path) => (
          <a key={path} class="button" href={to.capsule(path)}>
            {plain(nameIn(path))}/
          </a>
        ))}
        <Summary contents={contents} />
      </Photos>
      {photos.length === 0 && (
        <p class="empty">Photos and videos appear here, sorted by the day they were taken.</p>
      )}
    </>
  );
}

function Summary({ contents: { photos, folders, others } }: { contents: Contents }) {
  const videos = useMemo(() => photos.filter(({ kind }) => kind === "video").length, [photos]);
  const unseen = others + Math.max(0, folders.length - FOLDERS_MAX);
  return (
    <small>
      {count(photos.length - videos, "picture")}
      {videos > 0 && `, ${count(videos, "video")}`}
      {unseen > 0 && `, ${count(unseen, "other item")}`}
    </small>
  );
}

interface PhotosProps extends Pick<Props, "selection" | "children"> {
  album: Album;
  photos: Photo[];
}

function Photos({ album, photos, selection, children }: PhotosProps) {
  const viewed = useViewed();
  const at = viewed.path === null ? -1 : photos.findIndex(({ path }) => path === viewed.path);
  const photo = photos[at];
  const focus = useLastViewed(at);
  const deletion = useDeletion((back) => {
    album.add(back);
    viewed.turnTo(back.path);
  });
  // A photo that another person has deleted must not open again when it comes back.
  useLayoutEffect(() => {
    if (viewed.path !== null && !photo) viewed.close();
  }, [viewed.path, photo]);
  const remove = async (hasTrash: boolean) => {
    if (!photo || !(await deletion.remove(photo, hasTrash))) return;
    const next = photos[at + 1] ?? photos[at - 1];
    if (next) viewed.turnTo(next.path);
    Album.drop([photo.path]);
  };
  return (
    <>
      {!photo && deletion.status}
      <Grid
        photos={photos}
        focus={focus}
        selection={selection}
        open={({ path }) => viewed.open(path)}
      >
        {children}
      </Grid>
      {photo && (
        <Viewer
          photo={photo}
          at={at}
          count={photos.length}
          step={(by) => viewed.turnTo((photos[at + by] ?? photo).path)}
          remove={remove}
          close={viewed.close}
        >
          {deletion.status}
        </Viewer>
      )}
    </>
  );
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
