import { useState } from "preact/hooks";
import { hasCause } from "../../api.ts";
import { nameIn } from "../../capsules/path.ts";
import { DAY_SECONDS, freeName, ISSUE, sharedFolder, useHolders } from "../../people.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Holders } from "./holders.tsx";
import { Lifetime } from "./lifetime.tsx";
import { NewLink, Unreachable, WhereItWorks } from "./link.tsx";
import "../../style/people.css";

export function ShareForm({ folder, close }: { folder: string; close: () => void }) {
  const holders = useHolders().value ?? [];
  const [seconds, setSeconds] = useState(7 * DAY_SECONDS);
  const { sending, send } = useSender<typeof ISSUE>();
  const title = `The link to ${plain(nameIn(folder))}`;
  const share = (event: SubmitEvent) => {
    event.preventDefault();
    const name = freeName(`link ${nameIn(folder)}`, holders);
    // Some operations name a folder without its slash. `/a//` keeps it, or the link would open `/a/`.
    const prefix = folder.endsWith("//") ? folder : folder.slice(0, -1);
    void send(ISSUE, { name, role: "guest", prefix, ttl_seconds: seconds });
  };
  const isPrivate = sending.state === "failed" && hasCause(sending.error, "private-folder");
  return (
    <div class="people">
      {sending.state === "done" ? (
        <NewLink title={title} token={sending.answer.token} close={close} />
      ) : (
        <form class="card" onSubmit={share}>
          <Unreachable />
          <p>
            A guest can view the files in this folder and its subfolders, but cannot change them.
            Deleted files, earlier versions and private folders in it stay hidden.
          </p>
          <WhereItWorks />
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
          <button type="submit" disabled={sending.state === "waiting"}>
            Create the link
          </button>
        </form>
      )}
      <Holders holders={holders.filter((holder) => sharedFolder(holder) === folder)} />
    </div>
  );
}
