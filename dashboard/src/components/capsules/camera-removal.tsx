import { useState } from "preact/hooks";
import { useAnswer } from "../../answer.ts";
import { useSender } from "../../send.ts";
import { announce } from "../announcement.tsx";
import { Confirmation } from "../confirmation.tsx";
import { Failure } from "../failure.tsx";

/** If `folder` is a camera folder, offers to make it an ordinary one. */
export function CameraRemoval({ folder }: { folder: string }) {
  const { value } = useAnswer("query:camera.list.v1");
  const [isAsking, setAsking] = useState(false);
  const { sending, isBusy, send } = useSender(() => announce("It is an ordinary folder now."));
  if (!value?.folders.some((it) => it.folder === folder)) return null;
  if (!isAsking) {
    return (
      <div class="buttons">
        <button type="button" onClick={() => setAsking(true)}>
          Make it an ordinary folder…
        </button>
      </div>
    );
  }
  return (
    <div class="card">
      <Confirmation
        confirms="Make it ordinary"
        keeps="Cancel"
        isOff={isBusy}
        confirm={() => send("action:camera.remove.v1", { folder })}
        keep={() => setAsking(false)}
      >
        <p role="alert">
          This camera folder keeps its files, but forgets what it has received. A phone may then
          bring back photos that you have hidden or deleted.
        </p>
        <Failure sending={sending} />
      </Confirmation>
    </div>
  );
}
