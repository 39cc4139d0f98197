import type { Device } from "../../devices.ts";
import { positionWords } from "../../switches.ts";
import { capital, plain } from "../../words.ts";

/** The state that the device itself has reported. */
export function Reported({ device: { reported, command } }: { device: Device }) {
  if (reported !== "on" && reported !== "off") {
    return (
      <span class={reported === "offline" ? "dot away attention" : ""}>
        {capital(plain(reported))}
      </span>
    );
  }
  return (
    <span class={reported === "on" ? "dot" : "dot catching-up"}>
      {capital(positionWords(reported, command))}
    </span>
  );
}
