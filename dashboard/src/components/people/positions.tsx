import { call, isKind } from "../../api.ts";
import type { Choice } from "../../capsules/choice.ts";
import { useLoaded } from "../../loaded.ts";
import type { Output } from "../../operations.ts";
import { count, plain } from "../../words.ts";
import { Unread } from "../capsules/unread.tsx";
import { Some } from "../some.tsx";

const CHECK = "query:share.check.v1";
const NAMED_MAX = 1_000;

type Checked = Output<typeof CHECK>;

/** Names the files whose position the node cannot remove. */
export function Unremovable({ choice }: { choice: Choice }) {
  const { result, again } = useLoaded((signal) => check(choice, signal));
  if (result === null) return <p class="soft">Checking the files for positions…</p>;
  if (isKind(result, "not-found") && choice.files === undefined) {
    return (
      <p class="attention">This machine runs an older version, whose links keep all positions.</p>
    );
  }
  if (result instanceof Error) return <Unread error={result} again={again} />;
  const { files, next } = result;
  if (files.length === 0)
    return (
      <p class="soft">
        GPS positions are removed from the guest's copies. Your own files keep them.
      </p>
    );
  return (
    <div class="notice">
      <b>
        The position cannot be removed from {next != null && "at least "}
        {count(files.length, "file")}.
      </b>
      <span>Unless you tick the box, the guest cannot open these:</span>
      <Some items={files} first={3} noun="files">
        {(shown) => (
          <ul class="named">
            {shown.map(({ path, reason }) => (
              <li key={path}>
                {plain(path.slice(choice.folder.length))}
                <small>{plain(reason)}</small>
              </li>
            ))}
          </ul>
        )}
      </Some>
    </div>
  );
}

async function check({ folder, files }: Choice, signal: AbortSignal): Promise<Checked> {
  const paths = files?.map(({ path }) => path);
  const found: Checked["files"] = [];
  let after: string | null = null;
  do {
    signal.throwIfAborted();
    const page: Checked = await call(CHECK, { path: folder, after, ...(paths && { paths }) });
    found.push(...page.files);
    after = page.next ?? null;
  } while (after !== null && found.length < NAMED_MAX);
  return { files: found, next: after };
}
