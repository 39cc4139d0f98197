import { useState } from "preact/hooks";
import { isDenied } from "../../api.ts";
import type { JsonObject } from "../../json.ts";
import { useSender } from "../../send.ts";
import { Failure } from "../failure.tsx";

type Verb = "activate" | "discard" | "reload" | "disable" | "enable" | "grant" | "revoke";

/** Sends actions about the extension `name`. `outcome` shows the fate of the last action. */
export function useAction(name: string) {
  const { sending, send } = useSender();
  const [success, setSuccess] = useState("");
  const act = async (verb: Verb, input: JsonObject = {}, words = "") => {
    setSuccess(words);
    return (await send(`action:extension.${verb}.v1`, { name, ...input })) !== null;
  };
  const isBusy = sending.state === "waiting";
  // That path is reserved for owners, so the grant that the refusal proposes would not help.
  const isNoOwner =
    sending.state === "failed" &&
    isDenied(sending.error) &&
    sending.error.message.includes("sys/put at /.althing");
  const outcome = (
    <div aria-live="polite">
      {isBusy && <p class="soft">The node is at work…</p>}
      {sending.state === "done" && success !== "" && <p class="soft">{success}</p>}
      {isNoOwner ? (
        <p class="soft">Only an owner of the realm may change extensions.</p>
      ) : (
        <Failure sending={sending} />
      )}
    </div>
  );
  return { act, isBusy, outcome };
}
