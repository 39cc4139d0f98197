import { useEffect, useState } from "preact/hooks";
import { isDenied } from "../../api.ts";
import { Album, CAPSULES_MAX, type Photo } from "../../capsules/album.ts";
import { nameIn } from "../../capsules/path.ts";
import { useCell } from "../../cell.ts";
import { useSender } from "../../send.ts";
import { count, number, plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";
import { FolderItem } from "./folder-item.tsx";
import { Grid } from "./grid.tsx";
import { Viewer } from "./viewer.tsx";

const FOLDERS_MAX = 50;

/** The pictures of a folder, and the viewer. */
export function Gallery({ folder }: { folder: string }) {
  const album = Album.of(folder);
  useEffect(() => album.follow(), [album]);
  const { contents, listed, error } = useCell(album.shown);
  if (isDenied(error)) return <Problem error={error} />;
  if (contents === null) {
    return (
      <>
        <Problem error={error} />
        <p class="soft">Reading the folder… {listed > 0 && count(listed, "file")}</p>
      </>
    );
  }
  const { photos, folders, others, isCut } = contents;
  const unseen = others + Math.max(0, folders.length - FOLDERS_MAX);
  return (
    <>
      <Problem error={error} />
      {folders.length > 0 && (
        <ul class="list files">
          {folders.slice(0, FOLDERS_MAX).map((path) => (
            <FolderItem key={path} path={path} name={nameIn(path)} />
          ))}
        </ul>
      )}
      <p class="soft summary">
        {count(photos.length, "picture")}.
        {unseen > 0 && ` The list view shows ${count(unseen, "more item")}.`}
        {isCut && ` The grid covers only the first ${number(CAPSULES_MAX)} items.`}
      </p>
      <Photos album={album} photos={photos} />
    </>
  );
}

function Photos({ album, photos }: { album: Album; photos: Photo[] }) {
  const [opened, open] = useState<string | null>(null);
  const [focus, setFocus] = useState<{ at: number } | null>(null);
  const [deleted, setDeleted] = useState<{ photo: Photo; hasTrash: boolean } | null>(null);
  const [isLost, setLost] = useState(false);
  const { sending, send } = useSender();
  const at = opened === null ? -1 : photos.findIndex(({ path }) => path === opened);
  const photo = photos[at];
  // A photo that another person has deleted must not open again when it comes back.
  useEffect(() => void (photo || open(null)), [photo]);
  const remove = async (hasTrash: boolean) => {
    if (!photo || sending.state === "waiting") return;
    if (!(await send("action:capsule.remove.v1", { path: photo.path }))) return;
    const next = (photos[at + 1] ?? photos[at - 1])?.path ?? null;
    open((now) => (now === photo.path ? next : now));
    setDeleted({ photo, hasTrash });
    setLost(false);
    album.change(photo, false);
  };
  const undo = async (back: Photo) => {
    const done = await send("action:trash.undelete.v1", { path: back.path, version: back.id });
    if (done === null) return;
    if (done.capsules === 0) return setLost(true);
    setDeleted(null);
    album.change(back, true);
    open((now) => now && back.path);
  };
  const status = (
    <div class="deleted" aria-live="polite">
      {deleted && (
        <div class="buttons">
          <span>
            Deleted {plain(nameIn(deleted.photo.path))}.
            {isLost && " Another file has its name now, so it stays in the trash."}
          </span>
          {deleted.hasTrash && (
            <button
              type="button"
              disabled={sending.state === "waiting"}
              onClick={() => undo(deleted.photo)}
            >
              Undo
            </button>
          )}
        </div>
      )}
      <Failure sending={sending} />
    </div>
  );
  const close = () => {
    open(null);
    setFocus({ at });
  };
  return (
    <>
      {!photo && status}
      <Grid photos={photos} focus={focus} open={({ path }) => open(path)} />
      {photo && (
        <Viewer
          photo={photo}
          at={at}
          count={photos.length}
          step={(by) => open((photos[at + by] ?? photo).path)}
          remove={remove}
          close={close}
        >
          {status}
        </Viewer>
      )}
    </>
  );
}
