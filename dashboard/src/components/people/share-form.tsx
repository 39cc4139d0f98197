import { useState } from "preact/hooks";
import { hasCause } from "../../api.ts";
import type { Choice } from "../../capsules/choice.ts";
import { nameIn } from "../../capsules/path.ts";
import { useLinks } from "../../links.ts";
import { DAY_SECONDS } from "../../people.ts";
import { useSender } from "../../send.ts";
import { count, plain } from "../../words.ts";
import { Form } from "../form.tsx";
import { Lifetime } from "./lifetime.tsx";
import { NewLink, Unreachable, WhereItWorks } from "./link.tsx";
import { Links } from "./links.tsx";
import { Unremovable } from "./positions.tsx";
import "../../style/people.css";

const CREATE = "action:share.create.v1";
/** The node's limit. */
const PATHS_MAX = 200;

export function ShareForm({ choice, close }: { choice: Choice; close: () => void }) {
  const { folder } = choice;
  const paths = choice.files?.map(({ path }) => path);
  const [positions, setPositions] = useState(false);
  const shared = useLinks(folder);
  const [seconds, setSeconds] = useState(7 * DAY_SECONDS);
  const { sending, isBusy, send } = useSender<typeof CREATE>();
  const title = `The link to ${paths ? count(paths.length, "file") : plain(nameIn(folder))}`;
  const share = async () => {
    await send(CREATE, {
      folder,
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
        <NewLink
          title={title}
          token={sending.answer.token}
          allows="see these files"
          close={close}
        />
      ) : (
        <Form
          label="Share"
          submits="Create the link"
          done={null}
          sender={{ sending: isPrivate ? { state: "idle" } : sending, isBusy }}
          save={share}
          close={close}
        >
          <Unreachable />
          <p>
            {paths
              ? `A guest can view the ${count(paths.length, "selected file")}, and nothing else.`
              : "A guest can view the files in this folder and its subfolders, but cannot change them. Deleted files, earlier versions and private folders in it stay hidden."}
          </p>
          <p>The link follows moves. It ends when what it shows is deleted, replaced or hidden.</p>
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
          {isPrivate && (
            <p class="soft" role="alert">
              This folder is private. Only the people it is reserved for can share it.
            </p>
          )}
        </Form>
      )}
      <Links links={shared.value?.links ?? []} />
    </div>
  );
}
