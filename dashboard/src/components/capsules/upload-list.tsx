import { useState } from "preact/hooks";
import { nameIn } from "../../capsules/path.ts";
import {
  addAgain,
  forgetUploads,
  isOver,
  retry,
  type Upload,
  uploads,
} from "../../capsules/uploads.ts";
import { useCell } from "../../cell.ts";
import { to } from "../../route.ts";
import { count, number, plain, size } from "../../words.ts";
import { Problem } from "../problem.tsx";

/** A thousand lines would be drawn again with each piece of a file. */
const SHOWN_MAX = 20;
/** If not all uploads are shown, these come first. */
const URGENCY: Upload["state"][] = [
  "interrupted",
  "sending",
  "failed",
  "left-out",
  "waiting",
  "done",
];

type LinkTo = (path: string) => string;

export function UploadList({ linkTo = to.capsule }: { linkTo?: LinkTo }) {
  const all = useCell(uploads);
  const [isWhole, setWhole] = useState(false);
  if (all.length === 0) return null;
  const skipped = all.filter(({ state, transfer }) => state === "done" && transfer.leftOut).length;
  const done = all.filter(({ state }) => state === "done").length - skipped;
  const failed = all.filter(({ state }) => state === "failed");
  const leftOut = all.filter(({ state }) => state === "left-out");
  const shown =
    all.length <= SHOWN_MAX
      ? all
      : URGENCY.flatMap((first) => all.filter(({ state }) => state === first)).slice(
          0,
          isWhole ? all.length : SHOWN_MAX,
        );
  return (
    <section class="card uploads" aria-label="Uploads">
      <div class="apart">
        <p role="status">
          {number(done)} of {count(all.length, "file")} added
          {skipped > 0 && `, ${number(skipped)} already there`}
          {leftOut.length > 0 && `, ${number(leftOut.length)} left out`}
          {failed.length > 0 && `, ${number(failed.length)} failed`}.
        </p>
        <button type="button" class="quiet" onClick={() => forgetUploads()}>
          {all.every(isOver) ? "Close" : "Stop all"}
        </button>
      </div>
      {all.length > 1 && !all.every(isOver) && <Whole all={all} />}
      {failed.length > 1 && (
        <div class="buttons">
          <button type="button" onClick={() => failed.forEach(retry)}>
            Try all {number(failed.length)} again
          </button>
        </div>
      )}
      {all.some(mayBeConverted) && (
        <small>
          An iPhone or iPad may send converted copies of photos and videos, with less metadata.
          Before you delete the originals, export them unmodified to the Files app, and add them
          from there.
        </small>
      )}
      {leftOut.length > 0 && <LeftOutNote leftOut={leftOut} />}
      <ul>
        {shown.map((upload) => (
          <Item key={upload.transfer.name} upload={upload} linkTo={linkTo} />
        ))}
        {all.length > shown.length && (
          <li class="soft">And {count(all.length - shown.length, "more file")}.</li>
        )}
      </ul>
      {leftOut.length > 0 && all.length > SHOWN_MAX && (
        <div class="buttons">
          <button type="button" onClick={() => setWhole(!isWhole)}>
            {isWhole ? "Show fewer" : "Show all"}
          </button>
        </div>
      )}
    </section>
  );
}

/** The page cannot tell whether Apple's photo picker has converted a file. An iPad calls itself a Mac. */
function mayBeConverted({ transfer }: Upload): boolean {
  const isIos = navigator.userAgent.includes("Mac OS X") && navigator.maxTouchPoints > 0;
  return isIos && /^(image|video)\//.test(transfer.file.type);
}

function LeftOutNote({ leftOut }: { leftOut: Upload[] }) {
  return (
    <>
      <p>
        Photos that were moved, hidden or deleted are left out, so the house may have no copy of
        them. If you add one again, everyone who can open the folder sees it.
      </p>
      {leftOut.length > 1 && (
        <div class="buttons">
          <button type="button" onClick={() => leftOut.forEach(addAgain)}>
            Add all {number(leftOut.length)} again
          </button>
        </div>
      )}
    </>
  );
}

/** A file that has failed counts as over, so the bar reaches its end. */
function Whole({ all }: { all: readonly Upload[] }) {
  const sum = (bytes: (upload: Upload) => number) => all.reduce((sum, it) => sum + bytes(it), 0);
  const total = sum(({ transfer }) => transfer.file.size);
  const over = sum((it) => (isOver(it) ? it.transfer.file.size : it.transfer.sent));
  return (
    <>
      <small>{size(total - over)} to go. Keep this page open.</small>
      <progress aria-label="All uploads" max={total || 1} value={over} />
    </>
  );
}

function Item({ upload, linkTo }: { upload: Upload; linkTo: LinkTo }) {
  const { file, path, sent, mayBeWritten } = upload.transfer;
  const name = plain(upload.state === "left-out" ? file.name : nameIn(path));
  const stop = () => forgetUploads((other) => other === upload);
  return (
    <li>
      <div class="apart">
        <div>
          {upload.state === "done" ? <a href={linkTo(path)}>{name}</a> : name}
          <small>{wordsFor(upload)}</small>
        </div>
        {upload.state === "failed" && (
          <button type="button" aria-label={`Try again: ${name}`} onClick={() => retry(upload)}>
            Try again
          </button>
        )}
        {upload.state === "left-out" && (
          <button type="button" aria-label={`Add again: ${name}`} onClick={() => addAgain(upload)}>
            Add again
          </button>
        )}
        {!isOver(upload) && !mayBeWritten && (
          <button type="button" class="quiet" aria-label={`Stop ${name}`} onClick={stop}>
            Stop
          </button>
        )}
      </div>
      {!isOver(upload) && <progress aria-label={name} max={file.size || 1} value={sent} />}
      <Problem error={upload.error} />
    </li>
  );
}

function wordsFor({ state, transfer }: Upload): string {
  const { file, path, wanted, sent, leftOut, elsewhere } = transfer;
  const progress = `${size(sent)} of ${size(file.size)}`;
  switch (state) {
    case "waiting":
      return "Waiting.";
    case "sending":
      return progress;
    case "interrupted":
      return `Interrupted at ${progress}. It will resume automatically.`;
    case "failed":
      return "Not added.";
    case "left-out":
      return elsewhere === null
        ? "Left out: it was moved or deleted before."
        : `Left out: you have it as ${plain(elsewhere)}.`;
    case "done":
      if (leftOut)
        return path === wanted
          ? "Already there."
          : `Already there: ${plain(file.name)} is the same.`;
      return path === wanted ? "Added." : `Added under a new name: ${plain(file.name)} was taken.`;
  }
}
