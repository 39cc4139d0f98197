import { useState } from "preact/hooks";
import { sayerOf, useDevices } from "../../automations/offers.ts";
import type { Automation } from "../../automations/types.ts";
import { TakeOver } from "../automations/take-over.tsx";

/** The automations that would stop switching if the token with the key `author` were revoked. */
export function Authored({ author, automations }: { author: string; automations: Automation[] }) {
  const devices = useDevices();
  // One that was taken over keeps its place, so that no other button moves under the finger.
  const [taken, setTaken] = useState<string[]>([]);
  const shown = automations.filter((it) => it.author === author || taken.includes(it.rule.name));
  if (shown.length === 0) return null;
  return (
    <div class="notice authored" role="alert">
      <b>These automations act as this person.</b>
      <span>
        Unless you take one over, it stops switching, and holds its devices in their safe state. A
        device without one is left to its other rules.
      </span>
      <ul class="plain">
        {shown.map(({ rule, sentence, author: present }) => (
          <li key={rule.name}>
            <strong>{devices.titles.automation(rule.name)}</strong>
            <p>{sayerOf(rule, devices)(sentence)}</p>
            {present === author ? (
              <TakeOver rule={rule} done={() => setTaken((last) => [...last, rule.name])} />
            ) : (
              <p>It now acts as you.</p>
            )}
          </li>
        ))}
      </ul>
    </div>
  );
}
