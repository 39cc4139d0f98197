import type { Version } from "../../extensions.ts";
import { number, plain, size } from "../../words.ts";

export function VersionFacts({ version }: { version: Version }) {
  const { publisher, events, topics, readings = [], schedules = [], limits } = version;
  return (
    <details>
      <summary>Publisher, events and limits</summary>
      <dl class="facts">
        <dt>Publisher</dt>
        <dd>{publisher === null ? "This version is not signed." : <code>{publisher}</code>}</dd>
        <dt>Events</dt>
        <dd>{events.length === 0 ? "None" : `Changes under ${plain(events.join(", "))}`}</dd>
        <dt>Topics</dt>
        <dd>{topics.length === 0 ? "None" : plain(topics.join(", "))}</dd>
        <dt>Readings</dt>
        <dd>{readings.length === 0 ? "None" : plain(readings.join(", "))}</dd>
        <dt>Schedules</dt>
        <dd>{schedules.length === 0 ? "None" : plain(schedules.join("; "))}</dd>
        <dt>Limits</dt>
        <dd>
          {Object.entries(limits).map(([name, most]) => (
            <p key={name}>
              <code>{name}</code> {name.includes("bytes") ? size(most) : number(most)}
            </p>
          ))}
        </dd>
      </dl>
    </details>
  );
}
