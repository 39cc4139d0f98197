import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import type { Photo } from "../../capsules/album.ts";
import { nameIn } from "../../capsules/path.ts";
import { cachedThumbnail, keyOf, original, Unshowable } from "../../capsules/thumbnails.ts";
import { asError, sleep } from "../../live.ts";
import { to } from "../../route.ts";
import { number, plain } from "../../words.ts";
import { Time } from "../time.tsx";
import { Download } from "./preview.tsx";
import { Thumbnail } from "./thumbnail.tsx";

const SWIPE_PIXELS = 48;
/** While a key is held down, no photo is fetched. */
const SETTLE_MS = 80;

interface Props {
  photo: Photo;
  at: number;
  count: number;
  step: (by: number) => void;
  remove: (hasTrash: boolean) => void;
  close: () => void;
  /** The message about the last deletion. */
  children: ComponentChildren;
}

/** One photo over the whole screen. */
export function Viewer({ photo, at, count, step, remove, close, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const down = useRef<PointerEvent | null>(null);
  const mayRemove = useAccess().may("delete", photo.path);
  const [confirming, setConfirming] = useState<string | null>(null);
  const hasTrash = useHasTrash(photo.path);
  const name = plain(nameIn(photo.path));
  const askOrRemove = () => (hasTrash ? remove(true) : setConfirming(photo.path));
  useLayoutEffect(() => dialog.current?.showModal(), []);
  // The focus is lost when its button goes, and the keys must still work.
  useLayoutEffect(() => {
    const press = (event: KeyboardEvent) => {
      if (event.altKey || event.ctrlKey || event.metaKey) return;
      if (event.key === "ArrowLeft") step(-1);
      if (event.key === "ArrowRight") step(1);
      if (event.key === "Delete" && mayRemove && !event.repeat) askOrRemove();
    };
    window.addEventListener("keydown", press);
    return () => window.removeEventListener("keydown", press);
  });
  const lift = (up: PointerEvent) => {
    if (down.current?.pointerId !== up.pointerId) return;
    const [right, lower] = [up.clientX - down.current.clientX, up.clientY - down.current.clientY];
    if (Math.abs(right) > Math.max(SWIPE_PIXELS, Math.abs(lower))) step(right < 0 ? 1 : -1);
  };
  return (
    <dialog ref={dialog} class="viewer" aria-label="Viewer" onClose={close}>
      <div class="apart">
        <p aria-live="polite">
          <b>{name}</b>
          <small>
            {number(at + 1)} of {number(count)} · <Time ms={photo.ms} />
          </small>
        </p>
        <button type="button" onClick={() => dialog.current?.close()}>
          Close
        </button>
      </div>
      <div
        class="stage"
        onPointerDown={(event) => {
          // A second finger zooms.
          down.current = event.isPrimary ? event : null;
        }}
        onPointerUp={lift}
      >
        <Large key={keyOf(photo)} photo={photo} name={name} />
      </div>
      {confirming === photo.path && (
        <div class="buttons" role="alert">
          <span>This cannot be undone here.</span>
          <button type="button" onClick={() => setConfirming(null)}>
            Keep it
          </button>
          <button type="button" class="problem" onClick={() => remove(false)}>
            Delete it anyway
          </button>
        </div>
      )}
      {children}
      <div class="buttons">
        <button
          type="button"
          aria-label="Previous"
          aria-disabled={at === 0}
          onClick={() => step(-1)}
        >
          ←
        </button>
        <button
          type="button"
          aria-label="Next"
          aria-disabled={at + 1 === count}
          onClick={() => step(1)}
        >
          →
        </button>
        <Download key={photo.path} source={{ capsule: photo, isRaw: false }} />
        {mayRemove && (
          <button type="button" onClick={askOrRemove}>
            Delete
          </button>
        )}
        <a href={to.capsule(photo.path)}>Details</a>
      </div>
    </dialog>
  );
}

/** False until the node has said so. A snapshot of a dataset keeps its files from the trash. */
function useHasTrash(path: string): boolean {
  const { value } = useAnswer("query:policy.get.v1", { path });
  return value !== null && value.policy.trash !== "off" && !path.startsWith("/zfs/");
}

function Large({ photo, name }: { photo: Photo; name: string }) {
  const [shown, setShown] = useState<string | Error | null>(null);
  useEffect(() => {
    const stop = new AbortController();
    sleep(SETTLE_MS, stop.signal)
      .then(() => original(photo, stop.signal))
      .then(setShown, (error) => stop.signal.aborted || setShown(asError(error)));
    return () => stop.abort();
  }, []);
  if (typeof shown === "string") {
    const fail = () => setShown(new Unshowable("cannot be shown"));
    return <img src={shown} alt={name} draggable={false} onError={fail} />;
  }
  if (shown === null) {
    const small = cachedThumbnail(photo);
    return typeof small === "string" ? <img src={small} alt="" /> : null;
  }
  // Most browsers decode no HEIC, but the extension `photos` does.
  return (
    <div class="instead">
      <Thumbnail picture={photo} />
      <p class="soft">
        {shown instanceof Unshowable
          ? "The page cannot show this picture in full. Download it to open it."
          : plain(shown.message)}
      </p>
    </div>
  );
}
