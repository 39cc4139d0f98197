// Switches a device by hand. Only the device's own report counts as success.

import { useEffect, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { usePolled } from "../answer.ts";
import { call } from "../api.ts";
import { maySwitch } from "../devices.ts";
import { to } from "../route.ts";
import { useSender } from "../send.ts";
import {
  type Command,
  inputNameOf,
  POSITIONS,
  type Position,
  positionOf,
  positionWords,
} from "../switches.ts";
import { useTitles } from "../titles/store.ts";
import type { Reading } from "../types.ts";
import { Hold } from "./devices/hold.tsx";
import { Failure } from "./failure.tsx";

/** The report of a device that sends often may wait five seconds to be recorded. */
const REPORT_WAIT_MS = 8_000;
/** Each card asks for itself. A change from this tab shows at once. */
const HOLD_EVERY_MS = 10_000;

interface Props {
  series: string;
  command: Command;
  /** A switch has none before its first report. */
  reading: Reading | undefined;
}

/** A command that the broker has. */
interface Request {
  position: Position;
  state: "waiting" | "overdue" | "followed";
}

export function SwitchControl(props: Props) {
  const access = useAccess();
  const isAllowed = maySwitch(access, props.command);
  const seesDevice = access.may("status");
  return (
    <div class="switch">
      {isAllowed ? (
        <SwitchButtons {...props} />
      ) : (
        <p class="soft">Ask an owner if you want to switch it.</p>
      )}
      {seesDevice && <Outlook series={props.series} />}
      {isAllowed && !seesDevice && <p class="soft">Its rules may switch it back later.</p>}
    </div>
  );
}

/** The end of a change by hand, and the way to the node's reasons. */
function Outlook({ series }: { series: string }) {
  const name = inputNameOf(series);
  const title = useTitles().series(series);
  const ask = () => call("query:switch.show.v1", { name });
  const { value } = usePolled(`the device ${name}`, ask, { everyMs: HOLD_EVERY_MS });
  return (
    <div aria-live="polite">
      {value && <Hold device={value} />}
      {value?.safe === null && value.rules.length > 0 && (
        <p class="soft">An automation may switch it at any time.</p>
      )}
      <p>
        <a href={to.device(name)}>
          Why this state?<span class="unseen"> {title}</span>
        </a>
      </p>
    </div>
  );
}

interface ButtonsProps extends Props {
  /** Hides the buttons. A refusal or a missing report stays in sight. */
  isFolded?: boolean;
}

export function SwitchButtons({ series, command, reading, isFolded = false }: ButtonsProps) {
  const name = useTitles().series(series);
  const { sending, send, isBusy, forget } = useSender();
  const [request, setRequest] = useState<Request | null>(null);
  const reported = positionOf(reading?.value);
  useEffect(() => {
    if (request === null || request.state === "followed") return;
    if (reported === request.position) return setRequest({ ...request, state: "followed" });
    if (request.state === "overdue") return;
    const timer = setTimeout(() => setRequest({ ...request, state: "overdue" }), REPORT_WAIT_MS);
    return () => clearTimeout(timer);
  }, [request, reported]);
  // Folding or opening the tile dismisses an old refusal.
  useEffect(forget, [isFolded]);
  const isOutdated = request?.state === "followed" && (isFolded || reported !== request.position);
  const turn = async (position: Position) => {
    setRequest(null);
    const payload = command[position];
    if (await send("action:mqtt.publish.v1", { topic: command.topic, payload })) {
      setRequest({ position, state: "waiting" });
    }
  };
  return (
    <>
      {!isFolded && (
        <fieldset class="buttons" aria-label={name}>
          {POSITIONS.map((position) => (
            <button key={position} type="button" disabled={isBusy} onClick={() => turn(position)}>
              Switch {positionWords(position, command)}
            </button>
          ))}
        </fieldset>
      )}
      <div aria-live="polite">
        <Failure sending={sending} />
        {request && !isOutdated && <Progress {...request} />}
      </div>
    </>
  );
}

function Progress({ position, state }: Request) {
  if (state === "waiting") return <p class="soft">Waiting for the device…</p>;
  if (state === "overdue") {
    return <p class="attention">The device has not reported that it is {position}.</p>;
  }
  return <p class="soft">Switched {position}.</p>;
}
