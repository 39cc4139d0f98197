import { useState } from "preact/hooks";
import { SETTINGS, useAccess } from "../../access.ts";
import { plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { useAction } from "./action.tsx";

/** Only edited settings are sent, so the others keep following their defaults. */
export function Settings({ name, settings }: { name: string; settings: Record<string, string> }) {
  const { act, isBusy, outcome } = useAction();
  const isOwner = useAccess().may("put", SETTINGS);
  const [edits, setEdits] = useState(new Map<string, string>());
  const save = async (changes: Iterable<[string, string | null]>) => {
    if (
      await act(
        "action:extension.reload.v1",
        { name, settings: Object.fromEntries(changes) },
        "Saved.",
      )
    )
      setEdits(new Map());
  };
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    void save(edits);
  };
  return (
    <>
      <h2>Settings</h2>
      <form class="card" aria-label="Settings" onSubmit={submit}>
        {Object.entries(settings).map(([setting, value]) => (
          <label key={setting} class="field">
            <span>{plain(setting)}</span>
            <input
              value={edits.get(setting) ?? value}
              readOnly={isBusy || !isOwner}
              autocapitalize="off"
              spellcheck={false}
              onInput={(event) => setEdits(new Map(edits).set(setting, event.currentTarget.value))}
            />
          </label>
        ))}
        <Allowed to="put" at={SETTINGS}>
          <div class="buttons">
            <button type="submit" disabled={isBusy || edits.size === 0}>
              Save and reload
            </button>
            <button
              type="button"
              class="quiet"
              disabled={isBusy}
              onClick={() => save(Object.keys(settings).map((setting) => [setting, null]))}
            >
              Use defaults
            </button>
          </div>
        </Allowed>
        {outcome}
      </form>
    </>
  );
}
