import { useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { useSender } from "../send.ts";
import type { Device } from "../types.ts";
import { plain } from "../words.ts";
import { Failure } from "./failure.tsx";

/** How a simulated device can fail: the name of the fault, and what it means. */
const FAULTS: [fault: string, words: string][] = [
  ["unplugged", "unplugged"],
  ["no-answer", "not responding"],
  ["stuck", "blocking its bus"],
  ["bad-checksum", "sending bad checksums"],
  ["noise", "measuring noise"],
];

/** The devices on the board. On a simulated board, the user can make them fail. */
export function DeviceList({ devices, isSimulated }: { devices: Device[]; isSimulated: boolean }) {
  const offersFaults = useAccess().may("node/board_fault") && isSimulated;
  const [fault, setFault] = useState("unplugged");
  const { sending, send, isBusy } = useSender();
  const set = (device: string, fault: string | null) =>
    void send("action:board.fault.v1", { device, fault });
  return (
    <>
      {offersFaults && (
        <label class="fault">
          To see what happens, make a device fail. It is then{" "}
          <select value={fault} onChange={(event) => setFault(event.currentTarget.value)}>
            {FAULTS.map(([name, words]) => (
              <option key={name} value={name}>
                {words}
              </option>
            ))}
          </select>
        </label>
      )}
      <Failure sending={sending} />
      <ul class="devices">
        {devices.map(({ name, bus, fault: present }) => (
          <li key={name}>
            <b class={present === null ? "dot" : "dot away"}>{plain(name)}</b>
            <span class="soft">{plain(bus)}</span>
            <span class={present === null ? "soft" : "state"}>
              {present === null ? "OK" : wordsOf(present)}
            </span>
            {offersFaults && (
              <button
                type="button"
                disabled={isBusy}
                onClick={() => set(name, present === null ? fault : null)}
              >
                {present === null ? "Make it fail" : "Fix it"}
                <span class="unseen">: {plain(name)}</span>
              </button>
            )}
          </li>
        ))}
      </ul>
    </>
  );
}

function wordsOf(fault: string): string {
  return FAULTS.find(([name]) => name === fault)?.[1] ?? plain(fault);
}
