import { useState } from "preact/hooks";
import { call } from "../../api.ts";
import { asError } from "../../live.ts";
import { isLoopback, useMembers } from "../../members.ts";
import { useSender } from "../../send.ts";
import { Command } from "../command.tsx";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";
import { useNow } from "../time.tsx";
import { End } from "./holders.tsx";
import { TakeBack } from "./take-back.tsx";

const PORT = 3001;
const LIFETIME_US = 3_600_000_000;

/** `action:member.draft_token.v1` */
interface Draft {
  token: string;
  invite: string;
}

/** The open invitations, and the button for a new one. */
export function Invitations() {
  const { value, error } = useMembers();
  const { drafts, invite, isWaiting, outcome } = useInviting();
  const nowMs = useNow();
  const isUnreached = value?.members.every(({ address }) => !address || isLoopback(address));
  return (
    <>
      <Problem error={error} />
      {isUnreached && <Unreached />}
      <ul class="list padded">
        {value?.invites.map(({ invite, expires_us }) => {
          const token = drafts.find((draft) => draft.invite === invite)?.token;
          return (
            <TakeBack key={invite} operation="action:member.uninvite.v1" input={{ invite }}>
              <b>Invitation for one machine</b>
              <small>
                <End us={expires_us} isOver={expires_us < nowMs * 1_000} />
              </small>
              {token && <Join token={token} />}
            </TakeBack>
          );
        })}
      </ul>
      {outcome}
      <div class="buttons">
        <button type="button" disabled={isWaiting} onClick={invite}>
          Add a machine
        </button>
      </div>
      <p class="more">
        It gets all data, and a vote. Of three machines, any one may fail. Of two, both must run.
      </p>
    </>
  );
}

function Join({ token }: { token: string }) {
  return (
    <div class="secret">
      <p>Run this on the new machine. It is a secret, and the page shows it only this once.</p>
      <Command>{`althing join ${token}`}</Command>
    </div>
  );
}

/** Says that no other machine reaches a member, and offers to change that. */
function Unreached() {
  const [address, setAddress] = useState("");
  const { sending, send } = useSender();
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    void send("action:config.set.v1", { key: "peers.listen", value: `${address.trim()}:${PORT}` });
  };
  return (
    <form class="card asking" onSubmit={save}>
      <b>No other machine reaches this node.</b>
      <label class="field">
        <span>Its address in your network, like 192.168.1.7</span>
        <input
          required
          value={address}
          onInput={(event) => setAddress(event.currentTarget.value)}
        />
      </label>
      <div aria-live="polite">
        <Failure sending={sending} />
        {sending.state === "done" && <p>Saved. Start the node again. Then add the machine.</p>}
      </div>
      <button type="submit" disabled={sending.state === "waiting"}>
        Listen there
      </button>
    </form>
  );
}

function useInviting() {
  const [drafts, setDrafts] = useState<Draft[]>([]);
  const [isWaiting, setWaiting] = useState(false);
  const [error, setError] = useState<Error | null>(null);
  const { sending, send } = useSender();
  const invite = async () => {
    setWaiting(true);
    setError(null);
    try {
      const draft = await call<Draft>("action:member.draft_token.v1");
      // The realm judges the end by its own clock, which may differ from this device's.
      const { clock_us } = await call<{ clock_us: number }>("query:realm.status.v1");
      setDrafts([...drafts, draft]);
      const input = { invite: draft.invite, role: "voter", expires_us: clock_us + LIFETIME_US };
      await send("action:member.invite.v1", input);
    } catch (failure) {
      setError(asError(failure));
    }
    setWaiting(false);
  };
  const outcome = (
    <div aria-live="polite">
      <Failure sending={error ? { state: "failed", error, isBack: false } : sending} />
    </div>
  );
  return { drafts, invite, isWaiting, outcome };
}
