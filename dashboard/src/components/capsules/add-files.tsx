import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { addUploads, UPLOADS_MAX } from "../../capsules/uploads.ts";
import { number } from "../../words.ts";

type Take = (files: File[], hasFolder?: boolean) => void;

/** With these types, a phone opens its camera roll. */
export const ROLL = "image/*,video/*";
const NO_FOLDERS = "Nothing was added: folders cannot be uploaded. Drop the files in them instead.";
const TOO_MANY = `Nothing was added: at most ${number(UPLOADS_MAX)} files can be queued. Choose fewer.`;

/** The ways to put files of the media types `only` into `folder`. */
export function AddFiles({ folder, only }: { folder: string; only: string }) {
  const { take, isDragging, refusal } = useIntake(folder);
  return (
    <>
      <div class={isDragging ? "buttons dragging" : "buttons"}>
        <Picker label="Add files" take={take} accept={only} look="first" />
        <Picker label="Take a photo" take={take} isCamera />
        <small class="wide">
          {isDragging ? "Drop to add the files." : "Or drop files on this page."}
        </small>
      </div>
      {refusal}
    </>
  );
}

/** Uploads chosen and dropped files to `folder`, if there is one. `refusal` says why it did not. */
export function useIntake(folder: string | null) {
  const [reason, setReason] = useState<string | null>(null);
  const take: Take = (files, hasFolder) => {
    if (folder === null) return;
    if (hasFolder) setReason(NO_FOLDERS);
    else setReason(addUploads(folder, files) ? null : TOO_MANY);
  };
  const isDragging = useDrop(take) && folder !== null;
  const refusal = reason && (
    <p class="problem" role="alert">
      {reason}
    </p>
  );
  return { take, isDragging, refusal };
}

interface PickerProps {
  label: string;
  take: Take;
  accept?: string | undefined;
  isCamera?: boolean;
  /** `first` stands out, and `camera` shows only on a touch screen. */
  look?: "first" | "camera";
}

export function Picker({ label, take, accept, isCamera, look }: PickerProps) {
  const input = useRef<HTMLInputElement>(null);
  const kind = isCamera
    ? ({ accept: "image/*", capture: "environment" } as const)
    : { accept, multiple: true };
  const chosen = (field: HTMLInputElement) => {
    take([...(field.files ?? [])]);
    // Otherwise the next file of the same name would be no change.
    field.value = "";
  };
  return (
    <>
      <button
        type="button"
        class={isCamera ? "camera" : look}
        onClick={() => input.current?.click()}
      >
        {label}
      </button>
      <input
        ref={input}
        type="file"
        hidden
        {...kind}
        onChange={(event) => chosen(event.currentTarget)}
      />
    </>
  );
}

/** Takes files that are dropped anywhere in the window. Says whether files are above the window now. */
function useDrop(take: Take): boolean {
  const [isDragging, setDragging] = useState(false);
  useLayoutEffect(() => {
    const handle = (event: DragEvent) => {
      if (!event.dataTransfer?.types.includes("Files")) return;
      event.preventDefault();
      setDragging(event.type === "dragover");
      if (event.type !== "drop") return;
      const { files, items } = event.dataTransfer;
      const hasFolder = [...items].some((item) => item.webkitGetAsEntry()?.isDirectory);
      take([...files], hasFolder);
    };
    const stop = new AbortController();
    for (const type of ["dragover", "dragleave", "drop"] as const) {
      window.addEventListener(type, handle, { signal: stop.signal });
    }
    return () => stop.abort();
  }, [take]);
  return isDragging;
}
