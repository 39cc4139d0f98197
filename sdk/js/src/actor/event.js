// The messages that a subscription sends.

import { fromLatin1 } from "../bytes.js";
import { any, bool, number, object, text } from "../types.js";

/** The type of such a message, as one of the forms in `either`. */
export const event = object({
  event: object({
    program: text,
    topic: text,
    index: number.min(0),
    data: any.or(undefined),
    data_text: text.or(undefined),
    data_base64: text.or(undefined),
    truncated: bool.or(false),
  }),
});

/** The change of a key that an event reports, or null if the event is about something else. */
export function kv({ program, topic, data, truncated }) {
  if (program !== "sys" || topic !== "kv" || typeof data !== "object" || data === null) return null;
  const key = textOrBytes(data, "key");
  if (key === undefined) return null;
  const value = textOrBytes(data, "value");
  if (value !== undefined) return { kind: "written", key, value };
  if (data.value === null) return { kind: "deleted", key };
  return truncated ? { kind: "too-long", key } : null;
}

function textOrBytes(data, name) {
  if (typeof data[name] === "string") return data[name];
  const base64 = data[`${name}_base64`];
  if (typeof base64 !== "string") return undefined;
  try {
    return fromLatin1(atob(base64));
  } catch {
    // Any sender can write a message that looks like an event.
    return undefined;
  }
}
