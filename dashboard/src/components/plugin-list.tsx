import { glance, scaleOf } from "../measure.ts";
import { to } from "../route.ts";
import type { Devices, Plugin } from "../types.ts";
import { count, plain } from "../words.ts";
import { Command } from "./command.tsx";
import { Time } from "./time.tsx";

const STATES: Record<string, string> = {
  starting: "starting",
  running: "running",
  failed: "failed",
  off: "off",
};

/** The state of a machine whose dot looks the same. */
const DOTS: Record<string, string> = {
  starting: "catching-up",
  running: "well",
  failed: "away",
  off: "catching-up",
};

/** The plugins of this machine: their state, missing permissions and latest log lines. */
export function PluginList({ devices }: { devices: Devices }) {
  const { plugins, permission_error: mistake, notices } = devices;
  const problems = mistake === null ? notices : [mistake, ...notices];
  if (plugins.length === 0 && problems.length === 0) return null;
  return (
    <>
      <h2>Plugins</h2>
      {problems.map((problem) => (
        <p key={problem} class="problem plugin-notice">
          {plain(problem)}
        </p>
      ))}
      {plugins.length > 0 && (
        <ul class="plugins">
          {plugins.map((plugin) => (
            <Item key={plugin.name} plugin={plugin} />
          ))}
        </ul>
      )}
    </>
  );
}

function Item({ plugin }: { plugin: Plugin }) {
  return (
    <li>
      <b class={`dot ${DOTS[plugin.state] ?? ""}`}>{plain(plugin.name)}</b>
      <span class={plugin.state === "failed" ? "state" : "soft"}>
        {STATES[plugin.state] ?? plain(plugin.state)} since <Time ms={plugin.since_us / 1_000} />
        {plugin.reloads > 0 && `, reloaded ${count(plugin.reloads, "time")}`}
      </span>
      {plugin.kinds.includes("page") && (
        <a class="button" href={to.plugin(plugin.name)}>
          Open<span class="unseen"> the page of {plain(plugin.name)}</span>
        </a>
      )}
      {plugin.error !== null && <p class="problem">{plain(plugin.error)}</p>}
      {plugin.reload_error !== null && (
        <p class="problem">Not reloaded, so the old version stays: {plain(plugin.reload_error)}</p>
      )}
      <Denials plugin={plugin} />
      {plugin.state !== "off" && <More plugin={plugin} />}
    </li>
  );
}

function Denials({ plugin: { name, denials } }: { plugin: Plugin }) {
  if (denials.length === 0) return null;
  return (
    <div class="problem denial">
      <p>
        No permission for {plain(denials.map(({ what }) => what).join(", "))}. To grant it, run this
        on the machine:
      </p>
      <Command>{`althing plugins allow ${plain(name)}`}</Command>
    </div>
  );
}

function More({ plugin }: { plugin: Plugin }) {
  const { kinds, file, interval_us, polls, late, poll_us, memory_bytes, log } = plugin;
  const memory = scaleOf("B", memory_bytes);
  const took = poll_us < 1_000 ? `${glance(poll_us)} µs` : `${glance(poll_us / 1_000)} ms`;
  return (
    <details>
      <summary>Activity and log</summary>
      <p class="soft">
        {plain(kinds.join(", "))}: called {count(polls, "time")}
        {late > 0 && `, ${count(late, "time")} late`}. The last call took {took}. It uses{" "}
        {glance(memory_bytes / memory.size)} {memory.unit} of memory. Its interval is{" "}
        {count(interval_us / 1e6, "second")}.{file !== null && ` Its file is ${plain(file)}.`}
      </p>
      {log.length === 0 ? (
        <p class="soft">It has logged nothing.</p>
      ) : (
        <ol class="lines">
          {log.toReversed().map((line, at) => (
            <li key={`${line.time_us} ${at}`} class={line.level}>
              <span>{plain(line.message)}</span>
              <small>
                {line.level === "warn" || line.level === "error" ? `${line.level}, ` : ""}
                <Time ms={line.time_us / 1_000} />
              </small>
            </li>
          ))}
        </ol>
      )}
    </details>
  );
}
