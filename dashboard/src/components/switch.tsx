// Switches a device by hand. Only the device's own report counts as success.

import { useEffect, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { useSender } from "../send.ts";
import { type Command, POSITIONS, type Position, positionOf } from "../switches.ts";
import { useTitles } from "../titles/store.ts";
import type { Reading } from "../types.ts";
import { Failure } from "./failure.tsx";

/** The report of a device that sends often may wait five seconds to be recorded. */
const REPORT_WAIT_MS = 8_000;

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

export function SwitchButtons({ series, command, reading }: Props) {
  const name = useTitles().series(series);
  const access = useAccess();
  const { sending, send } = useSender();
  const [request, setRequest] = useState<Request | null>(null);
  const reported = positionOf(reading?.value);
  useEffect(() => {
    if (request === null || request.state === "followed") return;
    if (reported === request.position) return setRequest({ ...request, state: "followed" });
    if (request.state === "overdue") return;
    const timer = setTimeout(() => setRequest({ ...request, state: "overdue" }), REPORT_WAIT_MS);
    return () => clearTimeout(timer);
  }, [request, reported]);
  if (!access.may("mqtt.publish", command.topic)) return null;
  const turn = async (position: Position) => {
    setRequest(null);
    const payload = command[position];
    if (await send("action:mqtt.publish.v1", { topic: command.topic, payload })) {
      setRequest({ position, state: "waiting" });
    }
  };
  return (
    <div class="switch">
      <fieldset class="buttons" aria-label={name}>
        {POSITIONS.map((position) => (
          <button
            key={position}
            type="button"
            disabled={sending.state === "waiting"}
            onClick={() => turn(position)}
          >
            Switch {position}
          </button>
        ))}
      </fieldset>
      <div aria-live="polite">
        <Failure sending={sending} />
        {request && <Progress {...request} />}
      </div>
    </div>
  );
}

function Progress({ position, state }: Request) {
  if (state === "waiting") return <p class="soft">Waiting for the device…</p>;
  if (state === "overdue") {
    return <p class="attention">The device has not reported that it is {position}.</p>;
  }
  return <p class="soft">Switched {position}. This holds until an automation switches it again.</p>;
}
