import { isKind } from "../../api.ts";
import { lacksGrants, STATES, useExtension } from "../../extensions.ts";
import { EXTENSION, type Receipt } from "../../receipts/receipt.ts";
import { to } from "../../route.ts";
import { capital, count, plain } from "../../words.ts";
import { ShippedExtension } from "../extensions/shipped.tsx";
import { InstallModel, useModels } from "../models.tsx";

/** The reason why the extension does not read, if the token may know it. */
export function ExtensionNotice() {
  const { value, error } = useExtension(EXTENSION);
  if (isKind(error, "not-found")) {
    return (
      <div class="card asking">
        <p>
          <b>The extension that reads receipts is not installed.</b> You can add files now. It reads
          them afterwards.
        </p>
        <ShippedExtension name={EXTENSION} />
      </div>
    );
  }
  if (value === null) return null;
  if (value.active === null && value.staged !== null) return <ShippedExtension name={EXTENSION} />;
  const runs = value.state === "running" || value.state === "starting";
  if (runs && !lacksGrants(value)) return null;
  return (
    <div class="card asking">
      <p>
        <b>The extension {runs ? "is missing grants" : STATES[value.state][1]}.</b> New files and
        corrections may have to wait. <a href={to.extension(EXTENSION)}>Have a look</a>
      </p>
    </div>
  );
}

/** The reason why pictures wait. */
export function ModelNotice({ receipts }: { receipts: Receipt[] }) {
  const { value, error } = useModels();
  const waiting = receipts.filter(({ status }) => status === "waiting");
  const files = count(waiting.length, "file is waiting", "files are waiting");
  const missing = value?.models.find(({ name, installed }) => name === "ocr" && !installed);
  // A person with only text PDFs never needs the model.
  if (missing && (waiting.length > 0 || receipts.length === 0)) {
    return (
      <div class="card asking">
        <p>
          <b>The model for text recognition is missing.</b>{" "}
          {waiting.length > 0
            ? `${files} for it.`
            : "Photos and scans need it. PDFs with text do not."}
        </p>
        <InstallModel model={missing} />
      </div>
    );
  }
  if (waiting.length === 0 || (value ?? error) === null) return null;
  return (
    <details>
      <summary>{files} for text recognition.</summary>
      <p class="soft">
        Result of the last attempt: {capital(plain(waiting[0]?.doubts[0]?.reason ?? ""))}
      </p>
    </details>
  );
}
