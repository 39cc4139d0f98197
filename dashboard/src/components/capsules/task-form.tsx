import { useAccess } from "../../access.ts";
import type { Choice } from "../../capsules/choice.ts";
import { later } from "../lazy.tsx";
import { DateForm } from "./date-form.tsx";
import { DeleteForm } from "./delete-form.tsx";
import { HideForm } from "./hide-form.tsx";
import { MoveForm } from "./move-form.tsx";
import { UnhideForm } from "./unhide-form.tsx";

const ShareForm = later("ShareForm");

export type Task = "Share" | "Hide" | "Unhide" | "Move" | "Date" | "Delete";

interface Props {
  task: Task;
  choice: Choice;
  /** Other files with the same content that Hide can take along. */
  sharedCopies?: string[];
  close: () => void;
}

/** The form of a task, for a folder or for selected files. */
export function TaskForm({ task, sharedCopies = [], ...props }: Props) {
  const mayShare = useAccess().mayShare(props.choice.folder);
  switch (task) {
    case "Share":
      return mayShare ? <ShareForm {...props} /> : <NoSharing {...props} />;
    case "Hide":
      return <HideForm {...props} sharedCopies={sharedCopies} />;
    case "Unhide":
      return <UnhideForm {...props} />;
    case "Move":
      return <MoveForm {...props} />;
    case "Date":
      return <DateForm files={props.choice.files ?? []} close={props.close} />;
    case "Delete":
      return <DeleteForm {...props} />;
  }
}

function NoSharing({ choice, close }: { choice: Choice; close: () => void }) {
  const remedy = choice.folder === "/" ? "move it into a folder first" : "ask an owner to allow it";
  return (
    <div class="card">
      <p>To share this by a link, {remedy}. You can also download it, and send the file.</p>
      <button type="button" onClick={close}>
        Cancel
      </button>
    </div>
  );
}
