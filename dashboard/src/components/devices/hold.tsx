import type { Device } from "../../devices.ts";
import { deadline, plain } from "../../words.ts";

/** When a change by hand ends. Somebody who shuts a valve must learn that its rules will open it again. */
export function Hold({ device }: { device: Device }) {
  const { by_hand_until_ms: ms, by_hand_for_ever: isForEver, afterwards } = device;
  if (isForEver) {
    return <p class="soft">It stays so until somebody says otherwise. {plain(afterwards ?? "")}</p>;
  }
  if (ms == null) return null;
  return (
    <p class="attention">
      The change by hand ends <time dateTime={new Date(ms).toISOString()}>{deadline(ms)}</time>.{" "}
      {plain(afterwards ?? "")}
    </p>
  );
}
