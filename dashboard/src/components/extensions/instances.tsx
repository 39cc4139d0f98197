import { useCell } from "../../cell.ts";
import { type Instance, STATES } from "../../extensions.ts";
import { house } from "../../live.ts";
import { count, plain } from "../../words.ts";
import { Ago } from "../time.tsx";

/** The machines that run an extension, and how far each is behind. */
export function Instances({ instances }: { instances: Instance[] }) {
  const machines = useCell(house)?.machines;
  return (
    <>
      {instances.map(({ member, state, lag }) => (
        <p key={member} class="soft">
          On {plain(machines?.find(({ id }) => id === member)?.name ?? `member ${member}`)}, it{" "}
          {STATES[state][1]}. <Behind lag={lag} />
        </p>
      ))}
    </>
  );
}

function Behind({ lag }: Pick<Instance, "lag">) {
  if (lag === null) return <>The machine has not reported its queue.</>;
  if (lag.oldest_us === null) return <>Its queue is empty.</>;
  return (
    <>
      Its queue has {count(lag.events, "event")}; the oldest arrived{" "}
      <Ago ms={lag.oldest_us / 1_000} />.
    </>
  );
}
