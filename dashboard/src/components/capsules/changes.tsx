import { useState } from "preact/hooks";
import { checkMoves } from "../../capsules/moves.ts";
import { folderOf, lacksName, nameIn, within } from "../../capsules/path.ts";
import { asError } from "../../live.ts";
import { go, to } from "../../route.ts";
import { isRefused, useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { PathField } from "./path-field.tsx";
import { Unread } from "./unread.tsx";

const CHANGES = ["Rename", "Remove"] as const;

interface Props {
  path: string;
  /** While the capsule is gone, the forms stay mounted: the answer to their change may still come. */
  isGone: boolean;
}

export function Changes({ path, isGone }: Props) {
  const [open, setOpen] = useState<(typeof CHANGES)[number] | null>(null);
  return (
    <div hidden={isGone}>
      <div class="buttons">
        {CHANGES.map((change) => (
          <button
            key={change}
            type="button"
            aria-expanded={open === change}
            onClick={() => setOpen(open === change ? null : change)}
          >
            {change}…
          </button>
        ))}
      </div>
      {open === "Rename" && <Rename path={path} />}
      {open === "Remove" && <Remove path={path} close={() => setOpen(null)} />}
    </div>
  );
}

function Rename({ path }: { path: string }) {
  const [typed, setTyped] = useState(nameIn(path));
  const { sending, send, forget } = useSender();
  const target = within(folderOf(path), typed.endsWith("/") ? typed + nameIn(path) : typed);
  const isNameless = typed !== "" && lacksName(target);
  const isMove = !isNameless && folderOf(target) !== folderOf(path);
  const [isTaken, setTaken] = useState(false);
  const [exposure, setExposure] = useState<string | null>(null);
  const [checkError, setCheckError] = useState<Error | null>(null);
  const rename = async (event: SubmitEvent) => {
    event.preventDefault();
    const check = await checkMoves([{ path, to: target }]).catch(asError);
    setCheckError(check instanceof Error ? check : null);
    if (check instanceof Error) return;
    if (check.taken.length > 0) return setTaken(true);
    if (check.exposure && check.exposure !== exposure) return setExposure(check.exposure);
    const input = { from: path, to: target, widen: exposure !== null };
    if (await send("action:vdfs.move_files.v1", input)) go(to.capsule(target));
  };
  const verb = isMove ? "Move it" : "Rename it";
  const type = (text: string) => {
    setTyped(text);
    setTaken(false);
    setExposure(null);
    forget();
  };
  return (
    <form class="card" onSubmit={rename}>
      <PathField label="New name, or a path from /" value={typed} onInput={type} />
      <div aria-live="polite">
        {isNameless && <p class="problem">The file and each folder in the path need a name.</p>}
        {isTaken && <p class="problem">That name is taken. Choose another one.</p>}
        {isMove && <p class="soft">The file moves into the folder {plain(folderOf(target))}.</p>}
        {exposure !== null && (
          <p class="attention">Others would see the file there: {plain(exposure)}.</p>
        )}
        {checkError && <Unread error={checkError} />}
        <Failure sending={sending} />
      </div>
      <button type="submit" disabled={sending.state === "waiting" || target === path || isNameless}>
        {exposure === null ? verb : "Move and share"}
      </button>
    </form>
  );
}

function Remove({ path, close }: { path: string; close: () => void }) {
  const { sending, send } = useSender();
  const remove = async () => {
    if (await send("action:capsule.remove.v1", { path })) go(to.capsule(folderOf(path)));
  };
  return (
    <div class="card">
      <div role="alert">
        <p>
          Remove <b>{plain(path)}</b> on all machines? It goes to the trash, unless its policy turns
          the trash off.
        </p>
        <Failure sending={sending} />
      </div>
      <div class="buttons">
        <button type="button" onClick={close}>
          Keep it
        </button>
        <button
          type="button"
          class="problem"
          disabled={sending.state === "waiting" || isRefused(sending)}
          onClick={remove}
        >
          Remove it
        </button>
      </div>
    </div>
  );
}
