import { useEffect, useRef, useState } from "preact/hooks";
import { decode } from "../../decode.ts";
import { usePhoneOrigin } from "../../members.ts";
import type { Output } from "../../operations.ts";
import { plain } from "../../words.ts";
import { Command } from "../command.tsx";
import { SetupSteps } from "./steps.tsx";
import { addressFor, likelySystem, SYSTEMS, type System } from "./systems.ts";

interface Props {
  created: Output<"action:password.create.v1">;
  close: () => void;
}

/** What to enter on a device. No node keeps the password, so the page can show it only now. */
export function NewPassword({ created, close }: Props) {
  const kind = created.folder ? "phone" : "computer";
  const [system, setSystem] = useState(likelySystem(kind));
  const card = useRef<HTMLElement>(null);
  // The form that had the focus is gone.
  useEffect(() => card.current?.focus(), []);
  // The node does not know the address of a proxy in front of it.
  const origin = usePhoneOrigin();
  const url = new URL(new URL(created.url).pathname, origin ?? created.url);
  // The advice is about the node's address, which may not be the one shown.
  const advice = url.origin === new URL(created.url).origin ? created.advice : null;
  return (
    <section ref={card} class="card secret" tabIndex={-1} aria-label="The new password">
      <p>
        <b>The password is shown only once.</b> Keep this page open until the {kind} is connected.
      </p>
      {created.folder && (
        <p>
          Photos go to {plain(created.folder)}, which{" "}
          {created.is_private ? "is private" : "others in the house can see"}.
        </p>
      )}
      <label class="field">
        <span>System</span>
        <select value={system} onChange={(event) => setSystem(event.currentTarget.value as System)}>
          {SYSTEMS[kind].map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <dl>
        <Setting name="Address" value={addressFor(system, url)} />
        <Setting name="User" value={created.user} />
        <Setting name="Password" value={created.password} />
      </dl>
      {origin === null && <small>This address works only on the node's own machine.</small>}
      {advice && <p class="soft">{plain(advice)}</p>}
      {kind === "phone" && (
        <details>
          <summary>If the app asks for the address in parts</summary>
          <dl>
            <Setting name="Server" value={url.hostname} />
            <Setting name="Port" value={url.port || (url.protocol === "https:" ? "443" : "80")} />
            <Setting name="Directory" value={decode(url.pathname)} />
          </dl>
        </details>
      )}
      <SetupSteps isSecure={url.protocol === "https:"} system={system} />
      <div class="buttons">
        <button type="button" onClick={close}>
          Done
        </button>
      </div>
    </section>
  );
}

function Setting({ name, value }: { name: string; value: string }) {
  return (
    <>
      <dt>{name}</dt>
      <dd>
        <Command subject={name}>{value}</Command>
      </dd>
    </>
  );
}
