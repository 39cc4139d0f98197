// A GPS receiver on the serial line: where it is.

import { Receiver } from "./receiver.js";

const receiver = new Receiver();

export function poll() {
  return receiver.poll();
}
