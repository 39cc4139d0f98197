import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { downloadZip } from "../../capsules/addresses.ts";
import { lacksName, within } from "../../capsules/path.ts";
import { go, to } from "../../route.ts";
import { PrivateNote } from "../people/private-note.tsx";
import { SharedNote } from "../people/shared-note.tsx";
import { Picker, ROLL, useIntake } from "./add-files.tsx";
import { CameraRemoval } from "./camera-removal.tsx";
import { Download } from "./download.tsx";
import { PathField } from "./path-field.tsx";
import { type Task, TaskForm } from "./task-form.tsx";

interface Props {
  folder: string;
  /** The folder for new files. */
  inbox: string;
  isGrid: boolean;
  isEmpty: boolean;
  /** During a selection, a button for the whole folder would be taken for one of the selection. */
  isSelecting: boolean;
  /** Absent if there is nothing to select. */
  select: (() => void) | undefined;
}

/** The buttons of a folder. Above a grid, a phone shows one row of them, so the photos begin early. */
export function Toolbar({ folder, inbox, isGrid, isEmpty, isSelecting, select }: Props) {
  const access = useAccess();
  const writes = access.may("put", folder);
  const removes = folder !== "/" && !isEmpty && access.may("delete", folder);
  const { take, isDragging, refusal } = useIntake(writes ? inbox : null);
  const [hasOptions, setOptions] = useState(false);
  const [open, setOpen] = useState<Task | "Folder" | null>(null);
  const opener = (task: typeof open, label: string) => (
    <button
      type="button"
      disabled={isSelecting}
      aria-expanded={open === task}
      onClick={() => setOpen(open === task ? null : task)}
    >
      {label}
    </button>
  );
  const zip = !isEmpty && <Download label="Download all" start={() => downloadZip(folder)} />;
  return (
    <>
      <div class={isDragging ? "buttons toolbar dragging" : "buttons toolbar"}>
        {writes && !isGrid && <Picker label="Add files" take={take} look="first" />}
        {writes && (
          <Picker label="Add photos" take={take} accept={ROLL} look={isGrid ? "first" : "camera"} />
        )}
        {select && (
          <button type="button" aria-pressed={isSelecting} onClick={select}>
            Select
          </button>
        )}
        {access.mayShare(folder) && opener("Share", "Share…")}
        {writes ? (
          <button type="button" aria-expanded={hasOptions} onClick={() => setOptions(!hasOptions)}>
            Options
          </button>
        ) : (
          zip
        )}
        {writes && (
          <small class="wide">
            {isDragging ? "Drop to add the files." : "Or drop files on this page."}
          </small>
        )}
      </div>
      {hasOptions && (
        <div class="buttons toolbar">
          {isGrid && <Picker label="Add files" take={take} />}
          <Picker label="Take a photo" take={take} isCamera />
          {opener("Folder", "New folder…")}
          {zip}
          {removes && opener("Move", "Rename or move…")}
          {removes && opener("Delete", "Delete the folder…")}
          {folder !== "/" && !access.mayShare(folder) && (
            <small>To share this folder by a link, ask an owner to allow it.</small>
          )}
        </div>
      )}
      {hasOptions && access.may("delete", folder) && <CameraRemoval folder={folder} />}
      {access.may("list", folder) && <SharedNote folder={folder} />}
      <PrivateNote folder={folder} />
      {refusal}
      {open === "Folder" && <OtherFolder folder={folder} />}
      {open !== null && open !== "Folder" && (
        <TaskForm task={open} choice={{ folder }} close={() => setOpen(null)} />
      )}
    </>
  );
}

/** A folder is only the beginning of paths, so a new folder is opened like any other. */
function OtherFolder({ folder }: { folder: string }) {
  const [name, setName] = useState("");
  const target = within(folder, name.trim()).replace(/\/*$/, "/");
  const isNameless = name !== "" && (name.trim() === "" || lacksName(target));
  const open = (event: SubmitEvent) => {
    event.preventDefault();
    go(to.capsule(target));
  };
  return (
    <form class="card" onSubmit={open}>
      <PathField label="Name of a new or existing folder" value={name} onInput={setName} />
      <div aria-live="polite">
        {isNameless && <p class="problem">Each folder in the path needs a name.</p>}
      </div>
      <div class="buttons">
        <button type="submit" disabled={isNameless}>
          Open it
        </button>
        <small>A new folder is saved once it contains a file.</small>
      </div>
    </form>
  );
}
