import type { Choice } from "../../capsules/choice.ts";
import { lazy } from "../lazy.tsx";
import { DateForm } from "./date-form.tsx";
import { DeleteForm } from "./delete-form.tsx";
import { MoveForm } from "./move-form.tsx";

const ShareForm = lazy(() => import("../people/share-form.tsx").then((it) => it.ShareForm));

export type Task = "Share" | "Move" | "Date" | "Delete";

/** The form of a task, for a folder or for selected files. */
export function TaskForm({ task, ...props }: { task: Task; choice: Choice; close: () => void }) {
  switch (task) {
    case "Share":
      return <ShareForm {...props} />;
    case "Move":
      return <MoveForm {...props} />;
    case "Date":
      return <DateForm files={props.choice.files ?? []} close={props.close} />;
    case "Delete":
      return <DeleteForm {...props} />;
  }
}
