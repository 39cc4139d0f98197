import { useAnswer } from "../../answer.ts";
import { isKind } from "../../api.ts";
import { lacksGrants, STATES, useExtension } from "../../extensions.ts";
import { EXTENSION, type Receipt } from "../../receipts/receipt.ts";
import { to } from "../../route.ts";
import { capital, count, plain } from "../../words.ts";
import { Command } from "../command.tsx";

/** The reason why the extension does not read, if the token may know it. */
export function ExtensionNotice() {
  const { value, error } = useExtension(EXTENSION);
  if (isKind(error, "not-found")) {
    return (
      <div class="card asking">
        <p>
          <b>The extension that reads receipts is not installed.</b> You can add files now. It reads
          them after this command:
        </p>
        <Command>althing extension install receipts</Command>
      </div>
    );
  }
  if (value === null) return null;
  const runs = value.state === "running" || value.state === "starting";
  if (runs && !lacksGrants(value)) return null;
  return (
    <div class="card asking">
      <p>
        <b>The extension {runs ? "lacks grants" : STATES[value.state][1]}.</b> New files and
        corrections may have to wait. <a href={to.extension(EXTENSION)}>Have a look</a>
      </p>
    </div>
  );
}

type Models = { models: { name: string; installed: boolean }[] };

/** The reason why pictures wait. */
export function ModelNotice({ receipts }: { receipts: Receipt[] }) {
  const { value, error } = useAnswer<Models>("query:models.list.v1");
  const waiting = receipts.filter(({ status }) => status === "waiting");
  const files = count(waiting.length, "file waits", "files wait");
  const isMissing = value?.models.some(({ name, installed }) => name === "ocr" && !installed);
  // A person with only text PDFs never needs the model.
  if (isMissing && (waiting.length > 0 || receipts.length === 0)) {
    return (
      <div class="card asking">
        <p>
          <b>The model for text recognition is missing.</b>{" "}
          {waiting.length > 0
            ? `${files} for it.`
            : "Photos and scans need it. PDFs with text do not."}
        </p>
        <Command>althing models install ocr</Command>
      </div>
    );
  }
  if (waiting.length === 0 || (value ?? error) === null) return null;
  return (
    <details>
      <summary>{files} for text recognition.</summary>
      <p class="soft">
        The last try ended so: {capital(plain(waiting[0]?.doubts[0]?.reason ?? ""))}
      </p>
    </details>
  );
}
