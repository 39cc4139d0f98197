import { useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { refreshAll, useAnswer } from "../answer.ts";
import { removeSamples } from "../samples.ts";
import type { Sending } from "../send.ts";
import { AskFirst } from "./ask-first.tsx";
import { Failure } from "./failure.tsx";

const MARKS = "/page/samples/";
const PARTS: Record<string, string> = {
  photos: "pictures in /photos/samples",
  receipts: "receipts in /receipts/samples",
  rules: "the alarm sample-damp and the automation sample-fan",
};

/** While the house has samples: their places, and the button that removes them. */
export function Samples() {
  const access = useAccess();
  return access.may("list", MARKS) && access.may("put", MARKS) ? <Added /> : null;
}

function Added() {
  const marks = useAnswer("query:kv.list.v1", { prefix: MARKS }).value?.items ?? [];
  const [sending, setSending] = useState<Sending<unknown>>({ state: "idle" });
  const parts = Object.entries(PARTS).filter(([part]) =>
    marks.some(({ key, value }) => key === MARKS + part && value === "added"),
  );
  if (parts.length === 0) return null;
  const remove = async () => {
    setSending({ state: "waiting" });
    await removeSamples(parts.map(([part]) => MARKS + part)).then(
      () => setSending({ state: "idle" }),
      (error: Error) => setSending({ state: "failed", error, isBack: false }),
    );
    refreshAll();
  };
  return (
    <section class="card" aria-label="Samples">
      <p>
        <b>This house has samples:</b> {parts.map(([, words]) => words).join("; ")}.
      </p>
      <AskFirst
        words={["Remove the samples…", "Remove them"]}
        keeps="Keep them"
        isOff={sending.state === "waiting"}
        confirm={remove}
      >
        The samples do not come back. Your own files stay.
      </AskFirst>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
    </section>
  );
}
