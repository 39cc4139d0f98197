// Makes the recovery key. Its words are shown once, and count only after they are written down.

import { useState } from "preact/hooks";
import type { Schemas } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { useSettled } from "../../settled.ts";
import { Allowed } from "../allowed.tsx";
import { Failure } from "../failure.tsx";

export function RecoveryKey() {
  const [draft, setDraft] = useState<Schemas["RecoveryDraft"] | null>(null);
  const { sending, isBusy, send } = useSender();
  // One button takes the place of the other, and a double click must not pass over the words.
  const isSettled = useSettled(draft);
  return (
    <>
      <p>
        Backups need a recovery key: 24 words on paper. They open every backup and give full control
        of the house, so keep them away from the machines and the backups.
      </p>
      {draft && (
        <>
          <ol aria-label="Recovery words" class="recovery-words">
            {draft.words.map((word, place) => (
              <li key={place}>{word}</li>
            ))}
          </ol>
          <p class="attention">
            Write them down now, and then press the button: only that makes them valid. No machine
            can show them again.
          </p>
        </>
      )}
      <Allowed to="grant" otherwise="An owner of the house can make it here.">
        <div class="buttons">
          {draft ? (
            <button
              type="button"
              disabled={isBusy || !isSettled}
              onClick={() => send("action:recovery.adopt.v1", { key: draft.key })}
            >
              I have written them down
            </button>
          ) : (
            <button
              type="button"
              disabled={isBusy}
              onClick={async () => setDraft(await send("action:recovery.draft.v1", {}))}
            >
              Make the recovery key
            </button>
          )}
        </div>
      </Allowed>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
    </>
  );
}
