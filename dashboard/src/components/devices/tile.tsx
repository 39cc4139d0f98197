import { CircleHelp, Power } from "lucide-preact";
import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { type Device, maySwitch } from "../../devices.ts";
import { to } from "../../route.ts";
import { reword } from "../../titles/reword.ts";
import { useTitles } from "../../titles/store.ts";
import type { Reading } from "../../types.ts";
import { plain } from "../../words.ts";
import { isOld, State } from "../sensor.tsx";
import { SwitchButtons } from "../switch.tsx";
import { Hold } from "./hold.tsx";
import { NotAllowed } from "./not-allowed.tsx";
import { Reported } from "./reported.tsx";

interface Props {
  device: Device;
  title: string;
  reading: Reading | undefined;
}

/**
 * The state that a switch has reported. A tap only reveals the buttons: the page cannot tell a lamp from a lock,
 * and a toggle would send the wrong command if the state changed under the finger.
 */
export function SwitchTile({ device, title, reading }: Props) {
  const { series, command, reported, desired, problem } = device;
  const [isOpen, setOpen] = useState(false);
  const access = useAccess();
  const titles = useTitles();
  const isKnown = (reported === "on" || reported === "off") && !(reading && isOld(reading));
  const Icon = isKnown ? Power : CircleHelp;
  return (
    <li class={isKnown ? "switch-tile" : "switch-tile silent"}>
      <button
        type="button"
        class="emblem-row"
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
      >
        <span class={isKnown && reported === "on" ? "emblem on" : "emblem"}>
          <Icon aria-hidden="true" size={20} />
        </span>
        <b>{title}</b>
        <small>
          <Reported device={device} />
        </small>
      </button>
      {/* Texts come and go, so they stand below the buttons, which must not move. */}
      {maySwitch(access, command) ? (
        <SwitchButtons series={series} command={command} reading={reading} isFolded={!isOpen} />
      ) : (
        isOpen && <NotAllowed topic={command.topic} />
      )}
      {desired !== null && desired !== reported && (
        <p class="attention">Should be {desired}, but has not confirmed it.</p>
      )}
      {reading && <State reading={reading} />}
      {problem && <p class="attention">{plain(problem)}</p>}
      <Hold device={device} />
      {isOpen && (
        <>
          <p class="soft">{reword(device.why, [], { titles, switches: [] })}</p>
          {device.safe === null && device.rules.length > 0 && (
            <p class="soft">An automation may switch it at any time.</p>
          )}
          <p>
            <a href={to.device(device.name)}>
              Details<span class="unseen"> of {title}</span>
            </a>
          </p>
        </>
      )}
    </li>
  );
}
