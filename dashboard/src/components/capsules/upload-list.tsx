import { nameIn } from "../../capsules/path.ts";
import { forgetUploads, isOver, retry, type Upload, uploads } from "../../capsules/uploads.ts";
import { useCell } from "../../cell.ts";
import { to } from "../../route.ts";
import { count, number, plain, size } from "../../words.ts";
import { Problem } from "../problem.tsx";

type LinkTo = (path: string) => string;

export function UploadList({ linkTo = to.capsule }: { linkTo?: LinkTo }) {
  const all = useCell(uploads);
  if (all.length === 0) return null;
  const done = all.filter(({ state }) => state === "done").length;
  const failed = all.filter(({ state }) => state === "failed").length;
  return (
    <section class="card uploads" aria-label="Uploads">
      <div class="apart">
        <p role="status">
          {number(done)} of {count(all.length, "file")} added
          {failed > 0 && `, ${number(failed)} failed`}.
        </p>
        <button type="button" class="quiet" onClick={() => forgetUploads()}>
          {all.every(isOver) ? "Close" : "Stop all"}
        </button>
      </div>
      <ul>
        {all.map((upload) => (
          <Item key={upload.transfer.name} upload={upload} linkTo={linkTo} />
        ))}
      </ul>
    </section>
  );
}

function Item({ upload, linkTo }: { upload: Upload; linkTo: LinkTo }) {
  const { file, path, sent, mayBeWritten } = upload.transfer;
  const name = plain(nameIn(path));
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

function wordsFor({ state, transfer: { file, path, wanted, sent } }: Upload): string {
  const progress = `${size(sent)} of ${size(file.size)}`;
  switch (state) {
    case "waiting":
      return "Waits for its turn.";
    case "sending":
      return progress;
    case "interrupted":
      return `Interrupted at ${progress}. It goes on by itself.`;
    case "failed":
      return "Not added.";
    case "done":
      return path === wanted ? "Added." : `Added under a new name: ${plain(file.name)} was taken.`;
  }
}
