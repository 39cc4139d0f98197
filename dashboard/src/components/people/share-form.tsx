import { useState } from "preact/hooks";
import { hasCause } from "../../api.ts";
import type { Choice } from "../../capsules/choice.ts";
import { nameIn } from "../../capsules/path.ts";
import { DAY_SECONDS, freeName, ISSUE, sharedFolder, useHolders } from "../../people.ts";
import { useSender } from "../../send.ts";
import { count, plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Holders } from "./holders.tsx";
import { Lifetime } from "./lifetime.tsx";
import { NewLink, Unreachable, WhereItWorks } from "./link.tsx";
import { Unremovable } from "./positions.tsx";
import "../../style/people.css";

/** Each selected file takes a grant, so the node limits them. */
const PATHS_MAX = 200;

export function ShareForm({ choice, close }: { choice: Choice; close: () => void }) {
  const { folder } = choice;
  const paths = choice.files?.map(({ path }) => path);
  const [positions, setPositions] = useState(false);
  const holders = useHolders().value ?? [];
  const [seconds, setSeconds] = useState(7 * DAY_SECONDS);
  const { sending, send } = useSender<typeof ISSUE>();
  const title = `The link to ${paths ? count(paths.length, "file") : plain(nameIn(folder))}`;
  const share = (event: SubmitEvent) => {
    event.preventDefault();
    const name = freeName(`link ${nameIn(folder)}`, holders);
    // Some operations name a folder without its slash. `/a//` keeps it, or the link would open `/a/`.
    const prefix = folder.endsWith("//") ? folder : folder.slice(0, -1);
    void send(ISSUE, {
      name,
      role: "guest",
      prefix,
      ttl_seconds: seconds,
      ...(positions && { positions }),
      ...(paths && { paths }),
    });
  };
  const isPrivate = sending.state === "failed" && hasCause(sending.error, "private-folder");
  if (paths && paths.length > PATHS_MAX) {
    return (
      <div class="card">
        <p>
          A link can have up to {PATHS_MAX} selected files. To share more, move them into a folder,
          and share that.
        </p>
        <button type="button" onClick={close}>
          Cancel
        </button>
      </div>
    );
  }
  return (
    <div class="people">
      {sending.state === "done" ? (
        <NewLink title={title} token={sending.answer.token} close={close} />
      ) : (
        <form class="card" onSubmit={share}>
          <Unreachable />
          <p>
            {paths
              ? `A guest can view the ${count(paths.length, "selected file")}, and nothing else.`
              : "A guest can view the files in this folder and its subfolders, but cannot change them. Deleted files, earlier versions and private folders in it stay hidden."}
          </p>
          <WhereItWorks />
          <label class="check">
            <input
              type="checkbox"
              checked={positions}
              onChange={(event) => setPositions(event.currentTarget.checked)}
            />
            Include where photos and videos were taken
          </label>
          <div aria-live="polite" hidden={positions}>
            <Unremovable choice={choice} />
          </div>
          <Lifetime seconds={seconds} set={setSeconds} />
          <div aria-live="polite">
            {isPrivate ? (
              <p class="soft">
                This folder is private. Only the people it is reserved for can share it.
              </p>
            ) : (
              <Failure sending={sending} />
            )}
          </div>
          <div class="buttons">
            <button type="submit" disabled={sending.state === "waiting"}>
              Create the link
            </button>
            <button type="button" onClick={close}>
              Cancel
            </button>
          </div>
        </form>
      )}
      <Holders holders={holders.filter((holder) => sharedFolder(holder) === folder)} />
    </div>
  );
}
