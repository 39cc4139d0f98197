import { useState } from "preact/hooks";
import { call } from "../../api.ts";
import { asError } from "../../live.ts";
import { useMembers } from "../../members.ts";
import { isLoopback } from "../../moving/addresses.ts";
import { useSender } from "../../send.ts";
import { OnlyLocal } from "../allowed.tsx";
import { Command } from "../command.tsx";
import { Failure } from "../failure.tsx";
import { Problem } from "../problem.tsx";
import { useNow } from "../time.tsx";
import { End } from "./holders.tsx";
import { Revocable } from "./revocable.tsx";

/** On all addresses of the machine, so that a new one from the router changes nothing. */
const LISTEN = { key: "peers.listen", value: "0.0.0.0:3001" };

interface MachineKind {
  role: "standby" | "learner";
  /** Appended to `althing join`. */
  flags: string;
}

const ALWAYS_ON: MachineKind = { role: "standby", flags: "" };
const OFTEN_OFF: MachineKind = { role: "learner", flags: " --set node.often_off=true" };

/** The open invitations, and the button for a new one. */
export function Invitations() {
  const { value, error } = useMembers();
  const addresses = value?.members.flatMap(({ address }) => address ?? []);
  const { joins, invite, isBusy, outcome } = useInviting(addresses?.length === 0);
  const nowMs = useNow();
  const isUnreachable =
    addresses !== undefined && addresses.length > 0 && addresses.every(isLoopback);
  return (
    <>
      <Problem error={error} />
      {isUnreachable && <Unreachable />}
      <ul class="list padded">
        {value?.invites.map(({ invite, role, expires_us }) => {
          const command = joins.find((join) => join.invite === invite)?.command;
          return (
            <Revocable
              key={invite}
              revoke={(send) => send("action:member.uninvite.v1", { invite })}
            >
              <b>
                Invitation for one machine
                {role === OFTEN_OFF.role && " without a vote, such as a laptop"}
              </b>
              <small>
                <End us={expires_us} isOver={expires_us < nowMs * 1_000} />
              </small>
              {command && <Join command={command} />}
            </Revocable>
          );
        })}
      </ul>
      {outcome}
      <div class="buttons">
        <button type="button" disabled={isBusy} onClick={() => invite(ALWAYS_ON)}>
          Add a machine
        </button>
        <button type="button" disabled={isBusy} onClick={() => invite(OFTEN_OFF)}>
          Add a laptop
        </button>
      </div>
      <p class="more">
        The new machine gets all the data, and its commands have full access. It gets a vote once
        there are three machines, and then this screen shows whether you can afford to lose one. A
        laptop gets no vote, so it may sleep whenever it likes. Both need Linux; a Mac or Windows
        computer can use this page without joining.
      </p>
    </>
  );
}

function Join({ command }: { command: string }) {
  return (
    <div class="secret">
      <p>Run this on the new machine. It is a secret and is shown only once.</p>
      <Command>{command}</Command>
    </div>
  );
}

/** Says that the members listen only on their own machine, and offers to change that. */
function Unreachable() {
  const { sending, isBusy, send } = useSender();
  return (
    <div class="card asking">
      <b>Other machines cannot reach this node.</b>
      <div aria-live="polite">
        <Failure sending={sending} />
        {sending.state === "done" && <p>Saved. Restart the node, then add the machine.</p>}
      </div>
      <OnlyLocal task="change that">
        <button
          type="button"
          disabled={isBusy}
          onClick={() => send("action:config.set.v1", LISTEN)}
        >
          Listen for other machines
        </button>
      </OnlyLocal>
    </div>
  );
}

function useInviting(mustListen: boolean) {
  const [joins, setJoins] = useState<{ invite: string; command: string }[]>([]);
  const [isWaiting, setWaiting] = useState(false);
  const [error, setError] = useState<Error | null>(null);
  const { sending, isBusy, send } = useSender();
  const invite = async ({ role, flags }: MachineKind) => {
    setWaiting(true);
    setError(null);
    try {
      if (mustListen) await call("action:config.set.v1", LISTEN);
      const made = await send("action:invitation.add.v1", { role, owner: true });
      if (made !== null) {
        setJoins([
          ...joins,
          { invite: made.invite, command: `althing join ${made.token}${flags}` },
        ]);
      }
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
  return { joins, invite, isBusy: isWaiting || isBusy, outcome };
}
