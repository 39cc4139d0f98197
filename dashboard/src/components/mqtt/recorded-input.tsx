import { useState } from "preact/hooks";
import { to } from "../../route.ts";
import { useSender } from "../../send.ts";
import { type MqttInput, seriesOf } from "../../switches.ts";
import { useTitles } from "../../titles/store.ts";
import { plain, spanWords } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { announce } from "../announcement.tsx";
import { Duration } from "../automations/fields.tsx";
import { Confirmation } from "../confirmation.tsx";
import { Failure } from "../failure.tsx";
import { Form } from "../form.tsx";

/** The node calls a reading stale after this many intervals without a message. */
const MISSED_INTERVALS = 3;
const INTERVALS_SECONDS = [10, 60, 300, 600, 1_800, 3_600, 21_600, 86_400, 2_678_400];
const TEXTS = [
  ["topic", "Topic"],
  ["field", "Field"],
  ["unit", "Unit of its values"],
] as const;

interface Props {
  /** `DEVICE/NAME`. */
  name: string;
  input: MqttInput;
  revision: string;
}

/** A recorded topic, with the way to correct or remove it. */
export function RecordedInput(props: Props) {
  const { name, input } = props;
  const title = useTitles().series(seriesOf(name));
  const [open, setOpen] = useState<"Change" | "Remove" | null>(null);
  return (
    <div>
      <p>
        <a href={to.series(seriesOf(name))}>{title}</a>{" "}
        <span class="soft">
          from {plain(input.topic)}, silent after {spanWords(MISSED_INTERVALS * input.interval_s)}
        </span>
      </p>
      <Allowed to="put" at={`/.althing/mqtt/inputs/${name}`}>
        <p class="buttons">
          {(["Change", "Remove"] as const).map((each) => (
            <button
              key={each}
              type="button"
              aria-expanded={open === each}
              onClick={() => setOpen(open === each ? null : each)}
            >
              {each}
              <span class="unseen"> {title}</span>…
            </button>
          ))}
        </p>
      </Allowed>
      {open === "Change" && <ChangeForm {...props} close={() => setOpen(null)} />}
      {open === "Remove" && <Removal name={name} keep={() => setOpen(null)} />}
    </div>
  );
}

function ChangeForm({ name, input, revision, close }: Props & { close: () => void }) {
  const { topic, field, unit, interval_s } = input;
  const [draft, setDraft] = useState({ topic, field: field ?? "", unit, interval_s, revision });
  const sender = useSender();
  const save = () => {
    const texts = { topic: draft.topic.trim(), field: draft.field.trim() || null };
    return sender.send("action:mqtt.add.v1", { ...draft, ...texts, name });
  };
  return (
    <Form
      class="card broker"
      label="Change the sensor"
      submits="Save"
      done="The sensor is changed."
      sender={sender}
      save={save}
      close={close}
    >
      {TEXTS.map(([key, label]) => (
        <label key={key} class="field">
          <span>{label}</span>
          <input
            required={key === "topic"}
            value={draft[key]}
            autocomplete="off"
            autocapitalize="off"
            onInput={(event) => setDraft({ ...draft, [key]: event.currentTarget.value })}
          />
        </label>
      ))}
      <p class="clause">
        It reports at least every
        <Duration
          label="It reports at least every"
          among={INTERVALS_SECONDS}
          unset={null}
          seconds={draft.interval_s}
          set={(seconds) => setDraft({ ...draft, interval_s: seconds ?? interval_s })}
        />
      </p>
      <small>
        After {spanWords(MISSED_INTERVALS * draft.interval_s)} without a message it counts as
        silent. Its alarms then fire, and the devices of its rules go to their safe states.
      </small>
    </Form>
  );
}

function Removal({ name, keep }: { name: string; keep: () => void }) {
  const { sending, send, isBusy } = useSender(() => announce("The sensor is removed."));
  return (
    <div class="card">
      <Confirmation
        confirms="Remove it"
        isOff={isBusy}
        confirm={() => send("action:mqtt.remove.v1", { name })}
        keep={keep}
      >
        <p role="alert">
          Stop recording it? Its history stays. Rules that name it keep their devices in their safe
          states, until you change them.
        </p>
      </Confirmation>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
    </div>
  );
}
