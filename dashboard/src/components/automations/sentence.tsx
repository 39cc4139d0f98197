// The rule as a sentence with inputs, and its less common conditions.

import {
  canLast,
  type Draft,
  HALFWAY,
  hasEnd,
  hasLimit,
  type Step,
  treatedAs,
} from "../../automations/draft.ts";
import type { Offers } from "../../automations/offers.ts";
import { glance } from "../../measure.ts";
import { type InputKind, POSITIONS, positionOf } from "../../switches.ts";
import { plain } from "../../words.ts";
import { Amount, Choice, Clock, type Option, spanOptions, Text } from "./fields.tsx";
import { opposite, StepFields } from "./step.tsx";

const WAITS_SECONDS = [0, 10, 60, 300, 600, 1_800, 3_600];
const GAPS_SECONDS = [0, 10, 60, 300, 900, 3_600, 86_400];

/** The name of a series has slashes, so it is none of these. */
const SUBJECTS: Option[] = [
  ["time", "the time of day"],
  ["need", "there is a problem"],
];
const VERBS: Record<InputKind, Option[]> = {
  measurement: [
    ["above", "is above"],
    ["below", "is below"],
    ["change", "changes"],
  ],
  state: [
    ["above", "is on"],
    ["below", "is off"],
    ["change", "changes"],
  ],
  button: [["change", "is pressed"]],
};

interface Props {
  draft: Draft;
  change: (fields: Partial<Draft>) => void;
  offers: Offers;
}

function seriesOptions({ series, titles }: Offers, chosen: string): Option[] {
  const all = chosen === "" || series.includes(chosen) ? series : [chosen, ...series];
  return all.map((each) => [each, titles.series(each)]);
}

function triggerKind(draft: Draft, offers: Offers): InputKind {
  return treatedAs(draft, offers.kindOf(draft.series));
}

function waitOptions(chosen: number): Option[] {
  const options = spanOptions(WAITS_SECONDS, chosen);
  return options.map(([value, words]) => [value, value === "0" ? "a moment" : words]);
}

/** What the node does about a silent sensor if the rule does not say. */
function defaultWhenSilent({ off }: Draft): Draft["silent"] {
  const switchesOff = off.kind !== "none" && off.kind !== "notice";
  return switchesOff ? "off" : "keep";
}

export function Sentence({ draft, change, offers }: Props) {
  const setOn = (on: Step) => {
    // The second action mirrors the first, unless the user has chosen a different one.
    const mirrored = opposite(draft.on, offers.switches);
    const isMirrored = JSON.stringify(draft.off) === JSON.stringify(mirrored);
    const off = isMirrored ? opposite(on, offers.switches) : draft.off;
    change({ on, off });
  };
  return (
    <>
      <div class="half">
        <Beginning draft={draft} change={change} offers={offers} />
        <StepFields required word="then" label="Then" step={draft.on} set={setOn} offers={offers} />
      </div>
      {hasEnd(draft) && (
        <div class="half">
          <End draft={draft} change={change} offers={offers} />
          <StepFields
            word="then"
            label="Afterwards"
            step={draft.off}
            set={(off) => change({ off })}
            offers={offers}
          />
        </div>
      )}
    </>
  );
}

function Beginning({ draft, change, offers }: Props) {
  const { subject, series } = draft;
  const kind = triggerKind(draft, offers);
  const choose = (value: string) => {
    if (value === "time" || value === "need") change({ subject: value });
    else change({ subject: "series", series: value, savedLimit: "none" });
  };
  // For a time of day, the wait shows only if the command line has set one.
  const showsWait = canLast(draft) && (subject !== "time" || draft.forSeconds > 0);
  return (
    <>
      <p class="clause">
        When
        <Choice
          wide
          required
          label="When"
          value={subject === "series" ? series : subject}
          options={[...seriesOptions(offers, series), ...SUBJECTS]}
          set={choose}
        />
      </p>
      {subject === "series" && series !== "" && <Now series={series} offers={offers} />}
      <p class="clause">
        {subject === "series" && (
          <Choice
            label="Condition"
            value={draft.verb}
            options={VERBS[kind]}
            set={(verb) => change({ verb: verb as Draft["verb"] })}
          />
        )}
        {hasLimit(draft) && kind === "measurement" && (
          <Amount
            required
            label="Limit"
            unit={offers.unitOf(series)}
            value={draft.limit}
            set={(limit) => change({ limit })}
          />
        )}
        {subject === "time" && (
          <span class="together">
            is
            <Clock required label="Time" value={draft.at} set={(at) => change({ at })} />
          </span>
        )}
        {showsWait && (
          <span class="together">
            for
            <Choice
              label="For how long"
              value={String(draft.forSeconds)}
              options={waitOptions(draft.forSeconds)}
              set={(seconds) => change({ forSeconds: Number(seconds) })}
            />
          </span>
        )}
      </p>
    </>
  );
}

function Now({ series, offers }: { series: string; offers: Offers }) {
  const now = offers.readings.find((reading) => reading.series === series);
  const kind = offers.kindOf(series);
  if (now?.offline) return <small>The device is offline.</small>;
  if (kind === "button") return null;
  if (now === undefined) return <small>No value yet.</small>;
  if (now.value === null || now.stale) return null;
  const position = kind === "state" ? positionOf(now.value) : null;
  return <small>Now {position ?? `${glance(now.value)} ${plain(now.unit)}`}</small>;
}

function End({ draft, change, offers }: Props) {
  if (draft.subject === "need") return <p class="clause">When it is resolved,</p>;
  if (draft.subject === "time") {
    return (
      <p class="clause">
        When it is
        <Clock
          label="Until"
          required={draft.off.kind !== "none"}
          value={draft.until}
          set={(until) => change({ until })}
        />
      </p>
    );
  }
  if (triggerKind(draft, offers) === "state") {
    return <p class="clause">When it is {draft.verb === "above" ? "off" : "on"} again,</p>;
  }
  return (
    <p class="clause">
      When it is {draft.verb === "above" ? "below" : "above"}
      <Amount
        label="Reset threshold"
        unit={offers.unitOf(draft.series)}
        placeholder={draft.limit}
        value={draft.release}
        set={(release) => change({ release })}
      />
    </p>
  );
}

export function RareParts({ draft, change, offers }: Props) {
  const { from, to, gapSeconds } = draft;
  const hasOff = draft.off.kind !== "none";
  return (
    <>
      <p class="clause">
        Only between
        <span class="together">
          <Clock
            label="Only from"
            required={to !== ""}
            value={from}
            set={(from) => change({ from })}
          />
          and
          <Clock
            label="Only until"
            required={from !== ""}
            value={to}
            set={(to) => change({ to })}
          />
        </span>
      </p>
      <SecondSensor draft={draft} change={change} offers={offers} />
      {draft.subject === "need" && (
        <p class="clause">
          Only problems whose ID starts with
          <Text
            label="Start of the problem's ID"
            placeholder="backup"
            value={draft.need}
            set={(need) => change({ need })}
          />
        </p>
      )}
      {hasLimit(draft) && (
        <p class="clause">
          If the sensor stops reporting,
          <Choice
            wide
            label="If the sensor stops reporting"
            value={draft.silent || defaultWhenSilent(draft)}
            options={[
              ["keep", "leave everything as it is"],
              ["on", "do the first action"],
              ["off", hasOff ? "do the second action" : "treat the condition as over"],
            ]}
            set={(silent) => change({ silent: silent as Draft["silent"] })}
          />
        </p>
      )}
      <p class="clause">
        Before switching again, wait
        <Choice
          label="Minimum time before switching again"
          value={String(gapSeconds)}
          options={spanOptions(GAPS_SECONDS, gapSeconds)}
          set={(seconds) => change({ gapSeconds: Number(seconds) })}
        />
      </p>
      <p class="clause">
        Times are in
        <Text label="Time zone" value={draft.zone} set={(zone) => change({ zone })} />
      </p>
    </>
  );
}

const IF_ON = { ifAbove: HALFWAY, ifBelow: "" };
const IF_OFF = { ifAbove: "", ifBelow: HALFWAY };

function SecondSensor({ draft, change, offers }: Props) {
  const { ifSeries, ifAbove, ifBelow } = draft;
  const unit = offers.unitOf(ifSeries);
  const isState = (series: string) => offers.kindOf(series) === "state";
  const hasPosition =
    isState(ifSeries) &&
    [IF_ON, IF_OFF].some((it) => it.ifAbove === ifAbove && it.ifBelow === ifBelow);
  const choose = (chosen: string) => {
    if (isState(chosen)) change({ ifSeries: chosen, ...IF_ON });
    else if (hasPosition) change({ ifSeries: chosen, ifAbove: "", ifBelow: "" });
    else change({ ifSeries: chosen });
  };
  return (
    <>
      <p class="clause">
        Only if
        <Choice
          wide
          label="Only if"
          value={ifSeries}
          options={[["", "(no other sensor)"], ...seriesOptions(offers, ifSeries)]}
          set={choose}
        />
      </p>
      {hasPosition && (
        <p class="clause detail">
          is
          <Choice
            label="Only if it is"
            value={ifAbove === HALFWAY ? "on" : "off"}
            options={POSITIONS.map((position) => [position, position])}
            set={(position) => change(position === "on" ? IF_ON : IF_OFF)}
          />
        </p>
      )}
      {ifSeries !== "" && !hasPosition && (
        <p class="clause detail">
          <span class="together">
            is above
            <Amount
              label="Only above"
              required={ifBelow.trim() === ""}
              unit={unit}
              value={ifAbove}
              set={(ifAbove) => change({ ifAbove })}
            />
          </span>
          <span class="together">
            is below
            <Amount
              label="Only below"
              unit={unit}
              value={ifBelow}
              set={(ifBelow) => change({ ifBelow })}
            />
          </span>
        </p>
      )}
    </>
  );
}
