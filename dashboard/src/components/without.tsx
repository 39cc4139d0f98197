import type { Effect, Machine } from "../types.ts";
import { capital, plain } from "../words.ts";

/** What would stop, and what would be lost, without each machine. */
export function Without({ machines }: { machines: Machine[] }) {
  const told = machines.filter(({ without }) => without !== undefined);
  if (machines.length < 2 || told.length === 0) return null;
  return (
    <details class="without">
      <summary>If a machine dies</summary>
      <dl>
        {told.map(({ id, name, without = [] }) => (
          <div key={id}>
            <dt>Without {plain(name)}</dt>
            {without.length === 0 && <dd>Everything goes on, and nothing is lost.</dd>}
            {without.map((effect) => (
              <dd key={effect.text} class={effect.kind === "unknown" ? "soft" : "attention"}>
                {sentence(effect)}
              </dd>
            ))}
          </div>
        ))}
      </dl>
    </details>
  );
}

function sentence({ kind, text }: Effect): string {
  return kind === "unknown" ? `Unknown: ${plain(text)}.` : `${capital(plain(text))}.`;
}
