import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { download, downloadZip, ZIP_PATHS_MAX } from "../../capsules/addresses.ts";
import type { Choice, Chosen } from "../../capsules/choice.ts";
import { commonFolder, isFolder } from "../../capsules/path.ts";
import { isHidden } from "../../capsules/photo-folders.ts";
import type { Selection } from "../../capsules/selection.ts";
import { useLoaded } from "../../loaded.ts";
import { number } from "../../words.ts";
import { copiesOf, DistantCompanions, OtherCopies } from "./copies.tsx";
import { Download } from "./download.tsx";
import { type Task, TaskForm } from "./task-form.tsx";

interface Props {
  folder: string;
  items: (Chosen & { motion?: Chosen })[];
  selection: Selection;
  hasDates?: boolean;
  /** For a view that has more items than it has loaded. */
  whole?: { count: number; select: () => void };
  children?: ComponentChildren;
}

/** The tasks for the selected files, at the bottom of the screen. */
export function SelectionBar({
  folder,
  items,
  selection,
  hasDates = false,
  whole,
  children,
}: Props) {
  const access = useAccess();
  // A form keeps its files, although its own work takes them out of the folder.
  const [open, setOpen] = useState<{ task: Task; choice: Choice } | null>(null);
  const selected = useMemo(
    () => items.filter(({ path }) => selection.paths.has(path)),
    [items, selection.paths],
  );
  const files = selected.flatMap((item) => (item.motion ? [item, item.motion] : [item]));
  const isAll = selected.length > 0 && selected.length >= (whole?.count ?? items.length);
  const toggleAll = () => (whole && !isAll ? whole.select() : selection.set(items, !isAll));
  // In a timeline, a link should open where its files are.
  const shared = commonFolder(files.map(({ path }) => path)) ?? folder;
  const isInHidden = isHidden(access, folder);
  const offered: Partial<Record<Task, boolean>> = {
    Share: access.mayShare(shared),
    Hide: hasDates && !isInHidden && access.may("delete", folder),
    Unhide: isInHidden,
    Move: access.may("delete", folder) && access.maySomewhere("put"),
    Date: hasDates && access.may("put", folder),
    Delete: access.may("delete", folder),
  };
  const close = () => {
    setOpen(null);
    if (selected.length === 0) selection.end();
  };
  return (
    <section class="selection" aria-label="Selection">
      <div class="buttons">
        <b role="status">{number(selected.length)} selected</b>
        <button type="button" class="quiet" onClick={toggleAll}>
          {isAll ? "Select none" : "Select all"}
        </button>
        <button type="button" aria-label="Stop selecting" onClick={selection.end}>
          ✕
        </button>
      </div>
      {children}
      <div class="buttons toolbar">
        {(Object.keys(offered) as Task[])
          .filter((task) => offered[task])
          .map((task) => (
            <button
              key={task}
              type="button"
              disabled={files.length === 0}
              onClick={() =>
                setOpen({ task, choice: { folder: task === "Share" ? shared : folder, files } })
              }
            >
              {task}…
            </button>
          ))}
        <Download disabled={files.length === 0} start={() => save(folder, files)} />
      </div>
      {open && <Sheet {...open} close={close} />}
    </section>
  );
}

/** While a form is open, the selection behind it cannot change. */
export function Sheet({ close, ...props }: { task: Task; choice: Choice; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const moves = props.task === "Move" || props.task === "Hide";
  const leavesCopies = moves || props.task === "Delete";
  const access = useAccess();
  const { result: copies } = useLoaded(async () => {
    const found = await copiesOf(leavesCopies ? (props.choice.files ?? []) : []);
    // The folders hold a NAS's previews, which are hidden along with their photos.
    const paths = found.paths.filter((path) => !moves || !isFolder(path));
    const canBeHidden = (path: string) =>
      props.task === "Hide" && !access.isPrivate(path) && access.may("delete", path);
    return {
      ...found,
      paths: paths.filter((path) => !canBeHidden(path)),
      shared: paths.filter(canBeHidden),
    };
  });
  useLayoutEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} class="task" aria-label={`${props.task} the selection`} onClose={close}>
      {leavesCopies && !(copies instanceof Error) && <OtherCopies copies={copies} />}
      {moves && !(copies instanceof Error) && <DistantCompanions copies={copies} />}
      {(copies !== null || !leavesCopies) && (
        <TaskForm
          {...props}
          sharedCopies={copies instanceof Error ? [] : (copies?.shared ?? [])}
          close={() => dialog.current?.close()}
        />
      )}
    </dialog>
  );
}

async function save(folder: string, files: Chosen[]): Promise<void> {
  const paths = files.map(({ path }) => path);
  if (paths.length > ZIP_PATHS_MAX) {
    throw new Error(`Select at most ${number(ZIP_PATHS_MAX)} files, or download the whole folder.`);
  }
  const [first] = paths;
  return first && paths.length === 1 ? download(first) : downloadZip(folder, paths);
}
