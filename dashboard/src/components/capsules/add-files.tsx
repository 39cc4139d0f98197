import { useEffect, useRef, useState } from "preact/hooks";
import { within } from "../../capsules/path.ts";
import { addUploads, UPLOADS_MAX } from "../../capsules/uploads.ts";
import { go, to } from "../../route.ts";
import { number } from "../../words.ts";
import { PathField } from "./path-field.tsx";

type Take = (files: File[], hasFolder?: boolean) => void;

/** With these types, a phone opens its camera roll. */
const ROLL = "image/*,video/*";
const NO_FOLDERS = "Nothing was added: folders cannot be uploaded. Drop the files in them instead.";
const TOO_MANY = `Nothing was added: at most ${number(UPLOADS_MAX)} files can be queued. Choose fewer.`;

interface Props {
  folder: string;
  /** If the folder has one purpose, the media types for it. No other folder is offered then. */
  only?: string;
}

/** The ways to put files into `folder`, or into another one. */
export function AddFiles({ folder, only }: Props) {
  const [refusal, setRefusal] = useState<string | null>(null);
  const [isNaming, setNaming] = useState(false);
  const take: Take = (files, hasFolder) => {
    if (hasFolder) setRefusal(NO_FOLDERS);
    else setRefusal(addUploads(folder, files) ? null : TOO_MANY);
  };
  const isDragging = useDrop(take);
  return (
    <>
      <div class={isDragging ? "buttons dragging" : "buttons"}>
        <Picker label="Add files" take={take} accept={only} />
        {only === undefined && <Picker label="Add photos" take={take} accept={ROLL} />}
        <Picker label="Take a photo" take={take} isCamera />
        {only === undefined && (
          <button type="button" aria-expanded={isNaming} onClick={() => setNaming(!isNaming)}>
            Folder…
          </button>
        )}
        <small class="wide">
          {isDragging ? "Drop to add the files." : "Or drop files on this page."}
        </small>
      </div>
      {refusal && (
        <p class="problem" role="alert">
          {refusal}
        </p>
      )}
      {isNaming && <OtherFolder folder={folder} />}
    </>
  );
}

interface PickerProps {
  label: string;
  take: Take;
  accept?: string | undefined;
  isCamera?: boolean;
}

function Picker({ label, take, accept, isCamera }: PickerProps) {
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
        class={isCamera || accept === ROLL ? "camera" : "first"}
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
  useEffect(() => {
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

/** A folder is only the beginning of paths, so a new folder is opened like any other. */
function OtherFolder({ folder }: { folder: string }) {
  const [name, setName] = useState("");
  const open = (event: SubmitEvent) => {
    event.preventDefault();
    go(to.capsule(within(folder, name.trim()).replace(/\/*$/, "/")));
  };
  return (
    <form class="card" onSubmit={open}>
      <PathField label="Name of a new or existing folder" value={name} onInput={setName} />
      <div class="buttons">
        <button type="submit">Open it</button>
        <small>A new folder is saved once it contains a file.</small>
      </div>
    </form>
  );
}
