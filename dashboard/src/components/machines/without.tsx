import { CircleHelp, ShieldCheck, TriangleAlert } from "lucide-preact";
import type { Effect, Machine } from "../../types.ts";
import { capital, plain } from "../../words.ts";

const UNKNOWN: Effect = { kind: "unknown", part: "", text: "the node cannot tell right now" };

/** What would stop, and what would be lost, without a machine. An old answer promises nothing. */
export function Without({ machine, isOld }: { machine: Machine; isOld: boolean }) {
  const effects = (isOld ? null : machine.without) ?? [UNKNOWN];
  return (
    <div class="without">
      <h3>{machine.state === "away" ? "If it never comes back" : "If it dies"}</h3>
      <ul>
        {effects.length === 0 && (
          <li class="harmless">
            <ShieldCheck aria-hidden="true" size={20} />
            Everything keeps working, and nothing is lost.
          </li>
        )}
        {effects.map((effect) => {
          const isUnknown = effect.kind === "unknown";
          const Icon = isUnknown ? CircleHelp : TriangleAlert;
          return (
            <li key={effect.text} class={isUnknown ? "soft" : "attention"}>
              <Icon aria-hidden="true" size={20} />
              {sentence(effect)}
            </li>
          );
        })}
      </ul>
    </div>
  );
}

export function sentence({ kind, text }: Effect): string {
  return kind === "unknown" ? `Unknown: ${plain(text)}.` : `${capital(plain(text))}.`;
}
