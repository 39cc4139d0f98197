import { useEffect, useRef } from "preact/hooks";
import { usePhoneOrigin } from "../../members.ts";
import { isAtHome } from "../../moving/addresses.ts";
import { useSender } from "../../send.ts";
import { useSettled } from "../../settled.ts";
import { OnlyLocal } from "../allowed.tsx";
import { Command } from "../command.tsx";
import { Failure } from "../failure.tsx";
import { Qr } from "./qr.tsx";

interface Props {
  title: string;
  token: string;
  /** What its holder can do, like `sign in`. */
  allows: string;
  close: () => void;
}

/** The link of a new token. The page can show it only now. */
export function NewLink(props: Props) {
  const origin = usePhoneOrigin();
  const card = useRef<HTMLElement>(null);
  // The form that had the focus is gone.
  useEffect(() => card.current?.focus(), []);
  const isSettled = useSettled();
  const link = `${origin ?? location.origin}/#token=${props.token}`;
  return (
    <section ref={card} class="card secret" tabIndex={-1} aria-label={props.title}>
      <b>{props.title}</b>
      <p>This link is shown only once. Anyone who has it can {props.allows}.</p>
      {origin && <Qr text={link} />}
      {origin !== undefined && <Command>{link}</Command>}
      {origin && (
        <small>
          Scan it with the phone's camera. If the browser warns about the certificate, continue: the
          page explains how to stop the warning.
        </small>
      )}
      {origin === null && <small>This link works only on the node's own machine.</small>}
      <div class="buttons">
        <button type="button" disabled={!isSettled} onClick={props.close}>
          Done
        </button>
      </div>
    </section>
  );
}

/** Says where a new link will work. */
export function WhereItWorks() {
  const origin = usePhoneOrigin();
  if (!origin) return null;
  const { hostname } = new URL(origin);
  // Multicast does not pass through a tunnel.
  const tunnel = hostname.endsWith(".local") ? "" : ", or through a VPN into it";
  return (
    <p>
      {isAtHome(hostname)
        ? `The link works only in your home network${tunnel}. It leads to ${hostname}.`
        : `The link works wherever ${hostname} can be reached.`}
    </p>
  );
}

/** Says that no phone reaches the node, and offers to change that. */
export function Unreachable({ secret = "link" }: { secret?: "link" | "password" }) {
  const { sending, isBusy, send } = useSender();
  if (usePhoneOrigin() !== null) return null;
  const listen = { key: "http.listen", value: `0.0.0.0:${location.port || 80}` };
  return (
    <div class="notice">
      <b>Phones cannot reach this node.</b>
      <span>It listens only on its own machine, so {secret}s will not work anywhere else.</span>
      <div aria-live="polite">
        <Failure sending={sending} />
        {sending.state === "done" && (
          <p>
            Saved for this machine. Restart the node, leaving out any --listen flag, and then create
            the {secret}. Machines that have already joined need the same change.
          </p>
        )}
      </div>
      {sending.state !== "done" && (
        <div class="buttons">
          <OnlyLocal task="change that">
            <button
              type="button"
              disabled={isBusy}
              onClick={() => send("action:config.set.v1", listen)}
            >
              Listen on the network
            </button>
          </OnlyLocal>
        </div>
      )}
    </div>
  );
}
