// The hub of this machine, the spokes of its realm, and the machines that ask to be spokes.

import { usePolled } from "../answer.ts";
import { call } from "../api.ts";
import type { Schemas } from "../operations.ts";
import { capital, plain } from "../words.ts";
import { Command } from "./command.tsx";
import { Time, useNow } from "./time.tsx";

type Link = Schemas["Link"];

const LIST = "query:spoke.list.v1";
/** A spoke pushes every two seconds, and a clock may be off by a minute. */
const AWAY_MS = 90_000;

const STATES: Record<Link["state"], string> = {
  starting: "has not answered yet",
  delivering: "is catching up on readings",
  delivered: "has all readings",
  away: "is offline",
  refused: "is not receiving readings",
};

/** Shows nothing in a house without hub and spokes. */
export function Spokes() {
  // A refusal changes nothing in the realm, so the page has to ask.
  const { value } = usePolled(LIST, () => call(LIST), { everyMs: 2_000, ages: true });
  if (value === null) return null;
  const { hub, spokes, refused } = value;
  return (
    <>
      {hub && <Hub link={hub} />}
      {spokes.length + refused.length > 0 && (
        <>
          <h2>Spokes</h2>
          <ul class="spokes">
            {refused.map(({ name, key, reason, command }) => (
              <li key={`refused ${key}`}>
                <b class="dot away">{plain(name)}</b>
                <span>is asking to be a spoke</span>
                <p class="soft">
                  {command === null
                    ? capital(plain(reason))
                    : "Any machine on the network can ask. If your spoke shows the same key, admit it:"}
                </p>
                {command !== null && <Command>{plain(command)}</Command>}
              </li>
            ))}
            {spokes.map(({ name, heard_us }) => (
              <Spoke key={name} name={name} heardMs={heard_us / 1_000} />
            ))}
          </ul>
        </>
      )}
    </>
  );
}

function Spoke({ name, heardMs }: { name: string; heardMs: number }) {
  const isAway = useNow() - heardMs > AWAY_MS;
  return (
    <li>
      <b class={isAway ? "dot away" : "dot"}>{plain(name)}</b>
      <span class={isAway ? undefined : "soft"}>
        {isAway ? "offline since" : "last seen at"} <Time ms={heardMs} />
      </span>
    </li>
  );
}

function Hub({ link: { url, name, state, since_us, reason, command } }: { link: Link }) {
  return (
    <>
      <h2>Hub</h2>
      <ul class="spokes">
        <li>
          <b class={reason === null ? "dot" : "dot away"}>{plain(url)}</b>
          <span>
            {STATES[state]}, since <Time ms={since_us / 1_000} />
          </span>
          <p class="soft">
            {command !== null
              ? "Run this command on the hub:"
              : capital(plain(reason ?? `this machine is called ${name} there.`))}
          </p>
          {command !== null && <Command>{plain(command)}</Command>}
        </li>
      </ul>
    </>
  );
}
