import { useState } from "preact/hooks";
import { checkMoves } from "../../capsules/moves.ts";
import { folderOf, lacksName, nameIn, within } from "../../capsules/path.ts";
import { asError } from "../../live.ts";
import { go, to } from "../../route.ts";
import { isRefused, useSender } from "../../send.ts";
import { useSettled } from "../../settled.ts";
import { plain } from "../../words.ts";
import { announce } from "../announcement.tsx";
import { Confirmation } from "../confirmation.tsx";
import { Failure } from "../failure.tsx";
import { Form } from "../form.tsx";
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
  const { sending, isBusy, send, forget } = useSender();
  const [isChecking, setChecking] = useState(false);
  const target = within(folderOf(path), typed.endsWith("/") ? typed + nameIn(path) : typed);
  const isNameless = typed !== "" && lacksName(target);
  const isMove = !isNameless && folderOf(target) !== folderOf(path);
  const [isTaken, setTaken] = useState(false);
  const [exposure, setExposure] = useState<string | null>(null);
  const [checkError, setCheckError] = useState<Error | null>(null);
  // After a warning, the same button agrees to it.
  const isUnread = !useSettled(exposure) && exposure !== null;
  const rename = async () => {
    setChecking(true);
    const check = await checkMoves([{ path, to: target }]).catch(asError);
    setChecking(false);
    setCheckError(check instanceof Error ? check : null);
    if (check instanceof Error) return;
    if (check.taken.length > 0) return setTaken(true);
    if (check.exposure && check.exposure !== exposure) return setExposure(check.exposure);
    const input = { from: path, to: target, widen: exposure !== null };
    const moved = await send("action:vdfs.move_files.v1", input);
    if (moved) go(to.capsule(target));
    return moved;
  };
  const verb = isMove ? "Move it" : "Rename it";
  const type = (text: string) => {
    setTyped(text);
    setTaken(false);
    setExposure(null);
    forget();
  };
  return (
    <Form
      label="Rename"
      submits={exposure === null ? verb : "Move and share"}
      done={isMove ? "Moved." : "Renamed."}
      sender={{ sending, isBusy: isBusy || isChecking }}
      save={rename}
      isOff={target === path || isNameless || isUnread}
    >
      <PathField label="New name, or a path from /" value={typed} onInput={type} />
      <div aria-live="polite">
        {isNameless && <p class="problem">The file and each folder in the path need a name.</p>}
        {isTaken && <p class="problem">That name is taken. Choose another one.</p>}
        {isMove && <p class="soft">The file moves into the folder {plain(folderOf(target))}.</p>}
        {exposure !== null && (
          <p class="attention">Others would see the file there: {plain(exposure)}.</p>
        )}
        {checkError && <Unread error={checkError} />}
      </div>
    </Form>
  );
}

function Remove({ path, close }: { path: string; close: () => void }) {
  const { sending, isBusy, send } = useSender();
  const remove = async () => {
    if (!(await send("action:capsule.remove.v1", { path }))) return;
    announce("Removed.");
    go(to.capsule(folderOf(path)));
  };
  return (
    <div class="card">
      <Confirmation
        confirms="Remove it"
        isOff={isBusy || isRefused(sending)}
        confirm={remove}
        keep={close}
      >
        <div role="alert">
          <p>
            Remove <b>{plain(path)}</b> on all machines? It goes to the trash, unless its policy
            turns the trash off.
          </p>
          <Failure sending={sending} />
        </div>
      </Confirmation>
    </div>
  );
}
