import { useState } from "preact/hooks";
import { contentsOf, type Difference, folderOf, type Volume, ZFS } from "../capsules/zfs.ts";
import { Allowed } from "../components/allowed.tsx";
import { AskFirst } from "../components/ask-first.tsx";
import { Frame } from "../components/capsules/frame.tsx";
import { Pages } from "../components/capsules/pages.tsx";
import { Failure } from "../components/failure.tsx";
import { Form } from "../components/form.tsx";
import { Time } from "../components/time.tsx";
import { to } from "../route.ts";
import { isRefused, useSender } from "../send.ts";
import { plain } from "../words.ts";

const CALL = "action:program.call.v1";

export function DatasetPage({ name }: { name: string }) {
  return (
    <Frame title={name}>
      <p class="lead">
        One of the <a href={to.datasets}>datasets</a>.{" "}
        <a href={to.capsule(folderOf(name))}>Open its files</a>.
      </p>
      <Allowed to="zfs/snapshot">
        <NewSnapshot dataset={name} />
      </Allowed>
      <h2>Snapshots</h2>
      <Pages<Volume> method="snapshots" args={{ dataset: name }} none={<p>None yet.</p>}>
        {(all) => all.map((one) => <Snapshot key={one.name} dataset={name} snapshot={one} />)}
      </Pages>
    </Frame>
  );
}

function NewSnapshot({ dataset }: { dataset: string }) {
  const [name, setName] = useState("");
  const sender = useSender();
  const take = async () => {
    const args = { dataset, name: name.trim() };
    const taken = await sender.send(CALL, { program: ZFS, method: "snapshot", args });
    if (taken) setName("");
    return taken;
  };
  const type = (text: string) => {
    setName(text);
    sender.forget();
  };
  return (
    <Form
      label="New snapshot"
      submits="Take a snapshot"
      done="The snapshot is taken."
      sender={sender}
      save={take}
      isOff={isRefused(sender.sending)}
    >
      <label class="field">
        <span>Name of a new snapshot</span>
        <input
          type="text"
          required
          autocomplete="off"
          autocapitalize="off"
          spellcheck={false}
          placeholder="monday"
          value={name}
          onInput={(event) => type(event.currentTarget.value)}
        />
      </label>
    </Form>
  );
}

interface Props {
  dataset: string;
  snapshot: Volume;
}

function Snapshot({ dataset, snapshot }: Props) {
  const [isOpen, setOpen] = useState(false);
  return (
    <section class="card" aria-label={plain(snapshot.name)}>
      <p>
        <a href={to.capsule(folderOf(snapshot.name))}>
          <b>{plain(snapshot.name)}</b>
        </a>
      </p>
      <p class="soft">
        <Time ms={snapshot.created_us / 1_000} /> · {contentsOf(snapshot)}
      </p>
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>See changes or roll back</summary>
        {isOpen && <Since dataset={dataset} snapshot={snapshot} />}
      </details>
    </section>
  );
}

/** The button stands below the changes, so a person sees the loss before causing it. */
function Since({ dataset, snapshot }: Props) {
  const { sending, isBusy, send } = useSender();
  const rollback = { program: ZFS, method: "rollback", args: { snapshot: snapshot.name } };
  const args = { from: snapshot.name, to: dataset };
  return (
    <Pages<Difference>
      method="diff"
      args={args}
      none={<p>Nothing has changed since this snapshot.</p>}
    >
      {(differences) => (
        <div class="since">
          <ul class="paths">
            {differences.map(({ name, change }) => (
              <li key={name}>
                {plain(name)} <span class="soft">{change}</span>
              </li>
            ))}
          </ul>
          <Failure sending={sending} />
          <Allowed to="zfs/rollback">
            <AskFirst
              words={["Roll back…", "Roll back"]}
              keeps="Keep the changes"
              isOff={isBusy || isRefused(sending)}
              confirm={() => send(CALL, rollback)}
            >
              Rolling back undoes all changes. Only a later snapshot can bring them back.
            </AskFirst>
          </Allowed>
        </div>
      )}
    </Pages>
  );
}
