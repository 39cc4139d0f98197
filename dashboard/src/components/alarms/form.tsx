import { alarmWords, type Draft, inputOf, newIdOf } from "../../alarms.ts";
import { useAnswer } from "../../answer.ts";
import { forgetKept, useKept } from "../../kept.ts";
import { useInputs } from "../../mqtt.ts";
import { decimalFault, writeDecimal } from "../../numbers.ts";
import { useReadings } from "../../readings.ts";
import { to } from "../../route.ts";
import { useSender } from "../../send.ts";
import { positionOf, inputOf as recorded, seriesOf } from "../../switches.ts";
import { useTitles } from "../../titles/store.ts";
import { plain, spanWords } from "../../words.ts";
import { Form } from "../form.tsx";
import { Problem } from "../problem.tsx";

const WAITS_SECONDS = [0, 60, 300, 600, 1_800, 3_600, 21_600, 86_400];
const CALMS_SECONDS = [10, 60, 600, 3_600];

interface Props {
  first: Draft;
  /** For a new alarm: the names that are in use. */
  taken?: string[];
  done?: (name: string) => void;
  close?: () => void;
}

interface Part {
  draft: Draft;
  change: (fields: Partial<Draft>) => void;
}

export function AlarmForm({ first, taken, done, close }: Props) {
  const [draft, setDraft] = useKept(`alarm ${first.revision}`, first);
  const sender = useSender();
  const change = (fields: Partial<Draft>) => {
    setDraft((last) => ({ ...last, ...fields }));
    sender.forget();
  };
  const name = taken ? newIdOf(draft, taken) : draft.name;
  const isTaken = !sender.isBusy && (taken?.includes(name) ?? false);
  const isRespelled =
    draft.name !== "" && alarmWords(name).toLowerCase() !== draft.name.trim().toLowerCase();
  const save = async () => {
    if (!(await sender.send("action:alarm.set.v1", inputOf({ ...draft, name })))) return false;
    forgetKept();
    done?.(name);
    return true;
  };
  const leave = () => {
    forgetKept();
    close?.();
  };
  return (
    <Form
      label="The alarm"
      submits="Set the alarm"
      done="The alarm is set."
      sender={sender}
      save={save}
      close={close && leave}
      isOff={isTaken}
    >
      {taken && <Text label="Name" value={draft.name} set={(name) => change({ name })} required />}
      {taken && isRespelled && <small>It will be called “{alarmWords(name)}”.</small>}
      {taken && (
        <Check
          label="Notify me of every problem, such as a failed backup"
          isOn={draft.needs}
          set={(needs) => change({ needs })}
        />
      )}
      {!draft.needs && <Condition draft={draft} change={change} />}
      <div class="pair">
        <Span
          label="It must last for"
          among={WAITS_SECONDS}
          seconds={draft.for_seconds}
          set={(for_seconds) => change({ for_seconds })}
        />
        <Span
          label="It ends once back to normal for"
          among={CALMS_SECONDS}
          seconds={draft.calm_seconds}
          set={(calm_seconds) => change({ calm_seconds })}
        />
      </div>
      <Receivers draft={draft} change={change} />
      {isTaken && (
        <p class="problem" role="alert">
          Another alarm has this name.
        </p>
      )}
    </Form>
  );
}

function Condition({ draft, change }: Part) {
  const { readings, error } = useReadings();
  const titles = useTitles();
  const now = readings?.find(({ series }) => series === draft.series);
  const inputs = useInputs();
  // A leak sensor may not have reported yet.
  const states = Object.keys(inputs)
    .map(seriesOf)
    .filter((it) => recorded(it, inputs)?.kind === "state");
  const isState = states.includes(draft.series);
  const all = new Set([draft.series, ...(readings ?? []).map(({ series }) => series), ...states]);
  // The limits of a number say nothing about a state, and the other way round.
  const choose = (series: string) =>
    change(states.includes(series) === isState ? { series } : { series, above: "", below: "" });
  const unit = now?.unit ? ` (${plain(now.unit)})` : "";
  return (
    <>
      <label class="field">
        <span>Tell me when</span>
        <select
          required
          value={draft.series}
          onChange={(event) => choose(event.currentTarget.value)}
        >
          {[...all].map((series) => (
            <option key={series} value={series}>
              {series === "" ? "Choose a sensor" : titles.series(series)}
            </option>
          ))}
        </select>
        {now?.value != null && !now.stale && (
          <small>
            {now.undated ? "Last known:" : "Now"}{" "}
            {isState ? positionOf(now.value) : `${writeDecimal(now.value)} ${plain(now.unit)}`}
          </small>
        )}
      </label>
      <Problem error={error} />
      {isState ? (
        <State draft={draft} change={change} />
      ) : (
        <div class="pair">
          <Text
            label={`is above${unit}`}
            value={draft.above}
            fault={decimalFault(draft.above)}
            set={(above) => change({ above })}
          />
          <Text
            label={`or below${unit}`}
            value={draft.below}
            fault={decimalFault(draft.below)}
            set={(below) => change({ below })}
          />
        </div>
      )}
      <Check label="or stops reporting" isOn={draft.silent} set={(silent) => change({ silent })} />
    </>
  );
}

/** A state is stored as a limit between its two values. */
function State({ draft, change }: Part) {
  const halfway = writeDecimal(0.5);
  const state = (draft.above !== "" && "on") || (draft.below !== "" && "off") || "";
  const choose = (state: string) =>
    change({ above: state === "on" ? halfway : "", below: state === "off" ? halfway : "" });
  return (
    <label class="field">
      <span>is</span>
      <select
        required={draft.revision === ""}
        value={state}
        onChange={(event) => choose(event.currentTarget.value)}
      >
        <option value="">(not chosen)</option>
        <option value="on">on</option>
        <option value="off">off</option>
      </select>
    </label>
  );
}

function Receivers({ draft, change }: Part) {
  const stored = useAnswer("query:credentials.list.v1").value?.credentials ?? [];
  const known = stored.filter(({ kind }) => kind === "webhook").map(({ name }) => name);
  const all = [...new Set([...known, ...draft.webhooks])];
  const choose = (name: string, isOn: boolean) =>
    change({
      webhooks: all.filter((each) => (each === name ? isOn : draft.webhooks.includes(each))),
    });
  return (
    <fieldset>
      <legend>The home page always shows it. Also notify me through</legend>
      {all.map((name) => (
        <Check
          key={name}
          label={`the webhook ${plain(name)}`}
          isOn={draft.webhooks.includes(name)}
          set={(isOn) => choose(name, isOn)}
        />
      ))}
      <Check label="MQTT" isOn={draft.mqtt} set={(mqtt) => change({ mqtt })} />
      <small>
        You can add a webhook under <a href={to.accounts}>Accounts</a>. Go back afterwards, and this
        form is as you left it.
      </small>
    </fieldset>
  );
}

/** Limits are text fields too: the number pad of some phones has no minus sign. */
function Text(props: {
  label: string;
  value: string;
  set: (text: string) => void;
  required?: true;
  fault?: string;
}) {
  return (
    <label class="field">
      <span>{props.label}</span>
      <input
        value={props.value}
        required={props.required ?? false}
        autocomplete="off"
        autocapitalize="off"
        ref={(input) => input?.setCustomValidity(props.fault ?? "")}
        onInput={(event) => props.set(event.currentTarget.value)}
      />
    </label>
  );
}

function Check(props: { label: string; isOn: boolean; set: (isOn: boolean) => void }) {
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={props.isOn}
        onChange={(event) => props.set(event.currentTarget.checked)}
      />
      {props.label}
    </label>
  );
}

function Span(props: {
  label: string;
  among: number[];
  seconds: number;
  set: (seconds: number) => void;
}) {
  // The command line may have set a time that the list lacks.
  const all = [...new Set([...props.among, props.seconds])].sort((one, other) => one - other);
  return (
    <label class="field">
      <span>{props.label}</span>
      <select
        value={props.seconds}
        onChange={(event) => props.set(Number(event.currentTarget.value))}
      >
        {all.map((seconds) => (
          <option key={seconds} value={seconds}>
            {spanWords(seconds)}
          </option>
        ))}
      </select>
    </label>
  );
}
