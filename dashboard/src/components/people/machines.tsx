import { useState } from "preact/hooks";
import { call } from "../../api.ts";
import type { JsonObject } from "../../json.ts";
import { asError } from "../../live.ts";
import { isLoopback, useMembers } from "../../members.ts";
import { useSender } from "../../send.ts";
import { Command } from "../command.tsx";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";
import { useNow } from "../time.tsx";
import { End } from "./holders.tsx";
import { TakeBack } from "./take-back.tsx";

/** On all addresses of the machine, so that a new one from the router changes nothing. */
const LISTEN = { key: "peers.listen", value: "0.0.0.0:3001" };
const LIFETIME_US = 3_600_000_000;

/** `action:member.draft_token.v1` */
interface Draft {
  token: string;
  invite: string;
}

/** The open invitations, and the button for a new one. */
export function Invitations() {
  const { value, error } = useMembers();
  const addresses = value?.members.flatMap(({ address }) => address ?? []);
  const { drafts, invite, isWaiting, outcome } = useInviting(addresses?.length === 0);
  const nowMs = useNow();
  const isUnreached =
    addresses !== undefined && addresses.length > 0 && addresses.every(isLoopback);
  return (
    <>
      <Problem error={error} />
      {isUnreached && <Unreached />}
      <ul class="list padded">
        {value?.invites.map(({ invite, expires_us }) => {
          const token = drafts.find((draft) => draft.invite === invite)?.token;
          return (
            <TakeBack
              key={invite}
              operation="action:member.uninvite.v1"
              input={{ invite }}
              before={() => revocations(invite)}
            >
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
        It gets all data and a vote, and its commands may do everything. With three machines, the
        first page says whether one may fail.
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

/** Says that the members listen only on their own machine, and offers to change that. */
function Unreached() {
  const { sending, send } = useSender();
  return (
    <div class="card asking">
      <b>No other machine reaches this node.</b>
      <div aria-live="polite">
        <Failure sending={sending} />
        {sending.state === "done" && <p>Saved. Start the node again. Then add the machine.</p>}
      </div>
      <button
        type="button"
        disabled={sending.state === "waiting"}
        onClick={() => send("action:config.set.v1", LISTEN)}
      >
        Listen for other machines
      </button>
    </div>
  );
}

/** The changes that take its grants from the key of an invitation. */
async function revocations(invite: string): Promise<[string, JsonObject][]> {
  const listed = await call<{ grants: { id: number; subject: string }[] }>("query:grant.list.v1");
  const own = listed.grants.filter(({ subject }) => subject === `key:${invite}`);
  return own.map(({ id }) => ["action:grant.revoke.v1", { id }]);
}

function useInviting(mustListen: boolean) {
  const [drafts, setDrafts] = useState<Draft[]>([]);
  const [isWaiting, setWaiting] = useState(false);
  const [error, setError] = useState<Error | null>(null);
  const { sending, send } = useSender();
  const invite = async () => {
    setWaiting(true);
    setError(null);
    try {
      if (mustListen) await call("action:config.set.v1", LISTEN);
      const draft = await call<Draft>("action:member.draft_token.v1");
      // The realm judges the end by its own clock, which may differ from this device's.
      const { clock_us } = await call<{ clock_us: number }>("query:realm.status.v1");
      setDrafts([...drafts, draft]);
      const expires_us = clock_us + LIFETIME_US;
      // With this grant, the machine that joins makes itself an owner. Then it revokes the grant.
      const subject = `key:${draft.invite}`;
      await call("action:grant.add.v1", { subject, program: "*", method: "*", expires_us });
      await send("action:member.invite.v1", { invite: draft.invite, role: "voter", expires_us });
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
