import { useAnswer } from "../../answer.ts";
import { to } from "../../route.ts";
import { switchWords } from "../../switches.ts";
import { reword } from "../../titles/reword.ts";
import { useTitles } from "../../titles/store.ts";
import { plain } from "../../words.ts";
import { Problem } from "../problem.tsx";
import { Hold } from "./hold.tsx";
import { Reported } from "./reported.tsx";

/** Each recorded switch, with its state and the reason. */
export function SwitchedDevices() {
  const { value, error } = useAnswer("query:switch.list.v1");
  const titles = useTitles();
  return (
    <section class="automations" aria-label="Switches">
      <h2>Switches</h2>
      <Problem error={error} />
      {value?.devices.length === 0 && (
        <p class="soft">
          Plugs, valves and lamps appear here once you record them from the broker, below.
        </p>
      )}
      <ul class="list padded">
        {value?.devices.map((device) => (
          <li key={device.name}>
            <div class="apart">
              <a href={to.device(device.name)}>{switchWords(device, value.devices, titles)}</a>
              <Reported device={device} />
            </div>
            <small>{reword(device.why, [], { titles, switches: [] })}</small>
            {device.problem && <small class="attention">{plain(device.problem)}</small>}
            <Hold device={device} />
          </li>
        ))}
      </ul>
    </section>
  );
}
