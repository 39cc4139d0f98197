// The rule as a sentence with inputs.

import {
  canLast,
  type Draft,
  hasEnd,
  hasLimit,
  type Step,
  treatedAs,
} from "../../automations/draft.ts";
import type { Offers } from "../../automations/offers.ts";
import { write } from "../../json.ts";
import { glance } from "../../measure.ts";
import { type InputKind, positionOf } from "../../switches.ts";
import { plain } from "../../words.ts";
import { Amount, Choice, type Option, type Part, seriesOptions, spanOptions } from "./fields.tsx";
import { MoreSeries } from "./more-series.tsx";
import { opposites, Steps } from "./step.tsx";
import { Days, TimeOfDay } from "./times.tsx";

const WAITS_SECONDS = [0, 10, 60, 300, 600, 1_800, 3_600];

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

function triggerKind(draft: Draft, offers: Offers): InputKind {
  return treatedAs(draft, offers.kindOf(draft.series));
}

function waitOptions(chosen: number): Option[] {
  const options = spanOptions(WAITS_SECONDS, chosen);
  return options.map(([value, words]) => [value, value === "0" ? "a moment" : words]);
}

export function Sentence(part: Part) {
  const { draft, change, offers } = part;
  const setOn = (on: Step[]) => {
    // The second half mirrors the first, unless the user has chosen otherwise.
    const isMirrored = write(draft.off) === write(opposites(draft.on, offers.switches));
    change({ on, off: isMirrored ? opposites(on, offers.switches) : draft.off });
  };
  return (
    <>
      <div class="half">
        <Beginning {...part} />
        {draft.subject === "time" && <Days {...part} />}
        <Steps required label="Then" steps={draft.on} set={setOn} offers={offers} />
      </div>
      {hasEnd(draft) && (
        <div class="half">
          <End {...part} />
          <Steps
            label="Afterwards"
            steps={draft.off}
            set={(off) => change({ off })}
            offers={offers}
          />
        </div>
      )}
    </>
  );
}

function Beginning({ draft, change, offers }: Part) {
  const { subject, series } = draft;
  const kind = triggerKind(draft, offers);
  const choose = (value: string) => {
    if (value === "time" || value === "need") change({ subject: value });
    else change({ subject: "series", series: value, savedLimit: "none" });
    // The further sensors share the limit, which means nothing for another kind.
    if (offers.kindOf(value) !== offers.kindOf(series)) change({ alsoSeries: [], all: false });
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
      {hasLimit(draft) && series !== "" && (
        <MoreSeries draft={draft} change={change} offers={offers} />
      )}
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
            <TimeOfDay required label="Time" value={draft.at} set={(at) => change({ at })} />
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
  return (
    <small>
      {now.undated ? "Last known:" : "Now"} {position ?? `${glance(now.value)} ${plain(now.unit)}`}
    </small>
  );
}

function End({ draft, change, offers }: Part) {
  if (draft.subject === "need") return <p class="clause">When it is resolved,</p>;
  if (draft.subject === "time") {
    return (
      <p class="clause">
        When it is
        <TimeOfDay
          label="Until"
          required={draft.off.some(({ kind }) => kind !== "none")}
          value={draft.until}
          set={(until) => change({ until })}
        />
      </p>
    );
  }
  const ofSeveral = draft.all ? "one of them is" : "all of them are";
  const subject = draft.alsoSeries.length > 0 ? ofSeveral : "it is";
  if (triggerKind(draft, offers) === "state") {
    return (
      <p class="clause">
        When {subject} {draft.verb === "above" ? "off" : "on"} again,
      </p>
    );
  }
  return (
    <p class="clause">
      When {subject} {draft.verb === "above" ? "below" : "above"}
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
