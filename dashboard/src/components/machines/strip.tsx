import { to } from "../../route.ts";
import type { Machine } from "../../types.ts";
import { plain } from "../../words.ts";

/** The machines in one line, which leads to their screen. */
export function MachineStrip({ machines }: { machines: Machine[] }) {
  return (
    <section>
      <h2>Machines</h2>
      <a class="machine-strip" href={to.machines}>
        {machines.map(({ id, name, state, says }) => (
          <span key={id} class={`dot ${state}`}>
            {plain(name)} <small>{plain(says)}</small>
          </span>
        ))}
      </a>
    </section>
  );
}
