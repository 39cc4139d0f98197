import type { Effect, Machine } from "../types.ts";
import { capital, plain } from "../words.ts";

const ALL_CLEAR = "Everything keeps working, and nothing is lost.";

/** What would stop, and what would be lost, without each machine. */
export function Without({ machines }: { machines: Machine[] }) {
  const assessed = machines.filter(({ without }) => without != null);
  if (machines.length < 2 || assessed.length === 0) return null;
  return (
    <details class="without">
      <summary>If a machine dies</summary>
      <dl>
        {assessed.map(({ id, name, without }) => (
          <div key={id}>
            <dt>Without {plain(name)}</dt>
            {without?.length === 0 && <dd>{ALL_CLEAR}</dd>}
            {without?.map((effect) => (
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

export function sentence({ kind, text }: Effect): string {
  return kind === "unknown" ? `Unknown: ${plain(text)}.` : `${capital(plain(text))}.`;
}
