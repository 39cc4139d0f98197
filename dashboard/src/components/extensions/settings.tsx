import { useState } from "preact/hooks";
import { SETTINGS, useAccess } from "../../access.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { announce } from "../announcement.tsx";
import { AskFirst } from "../ask-first.tsx";
import { Form } from "../form.tsx";

const SAVED = "The settings are saved.";

/** Only edited settings are sent, so the others keep following their defaults. */
export function Settings({ name, settings }: { name: string; settings: Record<string, string> }) {
  const sender = useSender();
  const isOwner = useAccess().may("put", SETTINGS);
  const [edits, setEdits] = useState(new Map<string, string>());
  const save = async (changes: Iterable<[string, string | null]>) => {
    const saved = await sender.send("action:extension.reload.v1", {
      name,
      settings: Object.fromEntries(changes),
    });
    if (saved) setEdits(new Map());
    return saved;
  };
  const reset = async () => {
    if (await save(Object.keys(settings).map((setting) => [setting, null]))) announce(SAVED);
  };
  const fields = Object.entries(settings).map(([setting, value]) => (
    <label key={setting} class="field">
      <span>{plain(setting)}</span>
      <input
        value={edits.get(setting) ?? value}
        readOnly={sender.sending.state === "waiting" || !isOwner}
        autocapitalize="off"
        spellcheck={false}
        onInput={(event) => setEdits(new Map(edits).set(setting, event.currentTarget.value))}
      />
    </label>
  ));
  return (
    <>
      <h2>Settings</h2>
      <div class="card">
        {isOwner ? (
          <>
            <Form
              class=""
              label="Settings"
              submits="Save and reload"
              done={SAVED}
              sender={sender}
              save={() => save(edits)}
              isOff={edits.size === 0}
            >
              {fields}
            </Form>
            <AskFirst
              words={["Use defaults…", "Use the defaults"]}
              keeps="Keep mine"
              isOff={sender.isBusy}
              confirm={reset}
            >
              The present values are not kept.
            </AskFirst>
          </>
        ) : (
          fields
        )}
      </div>
    </>
  );
}
