import { useEffect, useRef, useState } from "preact/hooks";
import { idFor } from "../../accounts.ts";
import { useAnswer } from "../../answer.ts";
import type { Schemas } from "../../operations.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Command } from "../command.tsx";
import { Form } from "../form.tsx";
import { Revocable } from "../people/revocable.tsx";
import { Problem } from "../problem.tsx";
import { Ago } from "../time.tsx";

const CREATE = "action:hook.create.v1";

/** `paths` are those of the active version. Webhooks of an earlier one stay listed, so they can be revoked. */
export function Webhooks({ app, paths }: { app: string; paths: string[] }) {
  const { value, error } = useAnswer("query:hook.list.v1", { app });
  const [urls, setUrls] = useState<string[] | null>(null);
  const hooks = value?.hooks ?? [];
  if (paths.length === 0 && hooks.length === 0) return null;
  return (
    <section class="webhooks" aria-label="Webhooks">
      <h2>Webhooks</h2>
      <Problem error={error} />
      <ul class="list padded">
        {hooks.map((hook) => (
          <Webhook key={hook.id} hook={hook} />
        ))}
      </ul>
      {urls && <Addresses urls={urls} close={() => setUrls(null)} />}
      {!urls && paths.length > 0 && (
        <WebhookForm
          app={app}
          paths={paths}
          taken={hooks.map(({ label }) => label)}
          onCreated={setUrls}
        />
      )}
    </section>
  );
}

function Webhook({ hook }: { hook: Schemas["HookListed"] }) {
  const { app, id, label, plain_http, created_us } = hook;
  return (
    <Revocable isAllowed revoke={(send) => send("action:hook.revoke.v1", { app, id })}>
      <b>{plain(label)}</b>
      <small>
        Created <Ago ms={created_us / 1_000} />.{plain_http && " Accepts unencrypted requests."}
      </small>
    </Revocable>
  );
}

interface FormProps {
  app: string;
  paths: string[];
  /** The labels of the app's webhooks. */
  taken: string[];
  onCreated: (urls: string[]) => void;
}

function WebhookForm({ app, paths, taken, onCreated }: FormProps) {
  const sender = useSender<typeof CREATE>(({ urls }) => onCreated(urls));
  const [name, setName] = useState("");
  const [isPlain, setPlain] = useState(false);
  const label = idFor(name, "sender", taken);
  const create = () => sender.send(CREATE, { app, label, plain_http: isPlain });
  return (
    <Form label="Add a sender" submits="Create a webhook" done={null} sender={sender} save={create}>
      <p>A webhook lets a device or a service call {plain(paths.join(", "))} without signing in.</p>
      <label class="field">
        <span>Name of the sender</span>
        <input
          value={name}
          placeholder="Front door"
          dir="auto"
          onInput={(event) => setName(event.currentTarget.value)}
        />
        {name !== "" && label !== name && <small>It will be listed as {label}.</small>}
      </label>
      <label class="check">
        <input
          type="checkbox"
          checked={isPlain}
          onChange={(event) => setPlain(event.currentTarget.checked)}
        />
        The sender cannot use HTTPS
      </label>
      {isPlain && <p class="attention">Anyone on your network could then read its secret.</p>}
    </Form>
  );
}

/** No node keeps the secret, so the page can show it only now. */
function Addresses({ urls, close }: { urls: string[]; close: () => void }) {
  const card = useRef<HTMLElement>(null);
  // The form that had the focus is gone.
  useEffect(() => card.current?.focus(), []);
  return (
    <section ref={card} class="card" tabIndex={-1} aria-label="New webhook">
      <p>
        <b>Copy this to the sender now.</b> It is shown only once, and anyone who has it can call
        the app.
      </p>
      {urls.map((url) => (
        <Command key={url}>{url}</Command>
      ))}
      <div class="buttons">
        <button type="button" onClick={close}>
          Done
        </button>
      </div>
    </section>
  );
}
