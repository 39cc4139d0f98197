import {
  ChevronLeft,
  ChevronRight,
  Download as DownloadIcon,
  Eye,
  EyeOff,
  Info,
  Share2,
  Trash2,
  X,
} from "lucide-preact";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { download } from "../../capsules/addresses.ts";
import { folderOf, nameIn } from "../../capsules/path.ts";
import type { Photo } from "../../capsules/photo.ts";
import { isHidden } from "../../capsules/photo-folders.ts";
import { number, plain } from "../../words.ts";
import { Confirmation } from "../confirmation.tsx";
import { Download } from "./download.tsx";
import { PhotoDetails } from "./photo-details.tsx";
import { takenWords } from "./photo-facts.tsx";
import { Stage } from "./stage.tsx";
import type { Task } from "./task-form.tsx";
import "../../style/viewer.css";

const ICON = { "aria-hidden": true, size: 20 };

interface Props {
  photo: Photo;
  at: number;
  count: number;
  step: (by: number) => void;
  remove: (hasTrash: boolean) => void;
  /** The next photo is in view by now, and the second half of a double tap must not delete it. */
  isRemoving: boolean;
  begin: (task: Task) => void;
  /** Whether the form of a task lies above the viewer, and so owns the keys. */
  isCovered: boolean;
  close: () => void;
  /** The message about the last deletion. */
  children: ComponentChildren;
}

/** One photo or video over the whole screen. */
export function Viewer({
  photo,
  at,
  count,
  step,
  remove,
  isRemoving,
  begin,
  isCovered,
  close,
  children,
}: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const access = useAccess();
  const mayRemove = access.may("delete", photo.path);
  // A member who may not share learns how to get the right. A guest does not.
  const offersShare = mayRemove || access.mayShare(folderOf(photo.path));
  const hiding = isHidden(access, photo.path) ? "Unhide" : "Hide";
  const [hasDetails, setDetails] = useState(false);
  // The wish to delete names a photo, and ends with the step to another one.
  const [unwanted, setUnwanted] = useState<string | null>(null);
  useLayoutEffect(() => setUnwanted(null), [photo.path]);
  const isUnwanted = unwanted === photo.path;
  const hasTrash = useHasTrash(photo.path);
  const askOrRemove = () => {
    if (!isRemoving) setUnwanted(photo.path);
  };
  // A quick press comes before the node has said whether there is a trash.
  useLayoutEffect(() => {
    if (!isUnwanted || !hasTrash) return;
    setUnwanted(null);
    remove(true);
  });
  useLayoutEffect(() => {
    dialog.current?.showModal();
    document.documentElement.classList.add("viewing");
    return () => document.documentElement.classList.remove("viewing");
  }, []);
  // The focus is lost when its button goes, and the keys must still work.
  useLayoutEffect(() => {
    const press = (event: KeyboardEvent) => {
      if (isCovered || event.altKey || event.ctrlKey || event.metaKey) return;
      // A field and a player have their own use for these keys.
      if (event.target instanceof Element && event.target.closest("form, video")) return;
      if (event.key === "ArrowLeft") step(-1);
      if (event.key === "ArrowRight") step(1);
      if (event.key === "Delete" && mayRemove && !event.repeat) askOrRemove();
    };
    window.addEventListener("keydown", press);
    return () => window.removeEventListener("keydown", press);
  });
  return (
    <dialog ref={dialog} class="viewer" aria-label="Viewer" onClose={close}>
      <div class="viewer-title">
        <button autofocus type="button" aria-label="Close" onClick={() => dialog.current?.close()}>
          <X {...ICON} />
        </button>
        <p aria-live="polite">
          <b>{takenWords(photo)}</b>
          <small>
            {number(at + 1)} of {number(count)} · {plain(photo.camera ?? nameIn(photo.path))}
            {photo.guessedFrom && ` · date guessed from ${photo.guessedFrom}`}
            {photo.copies > 0 && ` · stored ${number(photo.copies + 1)} times`}
          </small>
        </p>
      </div>
      <div class="viewer-actions">
        {offersShare && (
          <button type="button" onClick={() => begin("Share")}>
            <Share2 {...ICON} />
            Share
          </button>
        )}
        {mayRemove && (
          <button type="button" onClick={() => begin(hiding)}>
            {hiding === "Hide" ? <EyeOff {...ICON} /> : <Eye {...ICON} />}
            {hiding}
          </button>
        )}
        <Download
          key={photo.path}
          icon={<DownloadIcon {...ICON} />}
          start={() => download(photo.path)}
        />
        {mayRemove && (
          <button type="button" aria-disabled={isRemoving} onClick={askOrRemove}>
            <Trash2 {...ICON} />
            Delete
          </button>
        )}
        <button type="button" aria-expanded={hasDetails} onClick={() => setDetails(!hasDetails)}>
          <Info {...ICON} />
          Details
        </button>
      </div>
      <div class="viewer-body">
        <div class="viewer-photo">
          <Stage photo={photo} step={step} />
          <button
            type="button"
            aria-label="Previous"
            aria-disabled={at === 0}
            onClick={() => step(-1)}
          >
            <ChevronLeft {...ICON} />
          </button>
          <button
            type="button"
            aria-label="Next"
            aria-disabled={at + 1 === count}
            onClick={() => step(1)}
          >
            <ChevronRight {...ICON} />
          </button>
        </div>
        {hasDetails && <PhotoDetails key={photo.path} photo={photo} />}
      </div>
      <div class="viewer-notes">
        {isUnwanted && hasTrash === false && (
          <div role="alert">
            <Confirmation
              confirms="Delete it anyway"
              isOff={isRemoving}
              confirm={() => remove(false)}
              keep={() => setUnwanted(null)}
            >
              <p>This cannot be undone here.</p>
            </Confirmation>
          </div>
        )}
        {children}
      </div>
    </dialog>
  );
}

/** Null until the node has answered. A snapshot of a dataset keeps its files from the trash. */
function useHasTrash(path: string): boolean | null {
  const { value, error } = useAnswer("query:policy.get.v1", { path });
  if (value === null) return error === null ? null : false;
  return value.policy.trash !== "off" && !path.startsWith("/zfs/");
}
