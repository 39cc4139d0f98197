// Records the switches that a rule uses, so that the node can look after them.

import type { Access } from "../access.ts";
import { announcedInputs, keepTitles } from "../mqtt.ts";
import type { Send } from "../send.ts";
import type { Inputs } from "../switches.ts";
import type { Devices } from "./offers.ts";

/** The announced inputs that are not recorded yet, and that the token may record. */
export function recordableInputs({ recorded, announced }: Devices, access: Access): Inputs {
  const isRecordable = (name: string) =>
    !Object.hasOwn(recorded, name) && access.may("put", `/.althing/mqtt/inputs/${name}`);
  const all = Object.entries(announcedInputs(announced));
  return Object.fromEntries(all.filter(([name]) => isRecordable(name)));
}

/** Returns whether it succeeded. */
export async function recordSwitch(
  name: string,
  { announced }: Devices,
  send: Send,
): Promise<boolean> {
  const entity = announced[name];
  if (!entity?.input || !(await send("action:mqtt.add.v1", { name, ...entity.input })))
    return false;
  await keepTitles({ [name]: entity });
  return true;
}
