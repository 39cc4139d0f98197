// The fields for the clock, the sun and the days of the week.

import { timeParts } from "../../automations/times.ts";
import type { Weekday } from "../../automations/types.ts";
import { capital } from "../../words.ts";
import { Amount, type Blank, Check, Choice, type Option, type Part } from "./fields.tsx";

const WEEKDAYS: Weekday[] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
const SOURCES: Option[] = [
  ["", "by the clock"],
  ["sunrise", "sunrise"],
  ["sunset", "sunset"],
];
const OFFSETS_MINUTES = [10, 15, 20, 30, 45, 60, 90, 120, 180];
const OFFSETS: Option[] = [
  ...OFFSETS_MINUTES.toReversed().map((it): Option => [`-${it}m`, `${it} min before`]),
  ["", "exactly"],
  ...OFFSETS_MINUTES.map((it): Option => [`+${it}m`, `${it} min after`]),
];

export function TimeOfDay({ label, value, set, required }: Blank) {
  const { sun, rest } = timeParts(value);
  return (
    <span class="together">
      {sun === "" ? (
        <input
          type="time"
          aria-label={label}
          required={required ?? false}
          value={rest}
          onInput={(event) => set(event.currentTarget.value)}
        />
      ) : (
        <Choice
          label={`${label}: offset`}
          value={rest}
          options={OFFSETS}
          set={(offset) => set(sun + offset)}
        />
      )}
      <Choice
        label={`${label}: clock or sun`}
        value={sun}
        options={SOURCES}
        set={(next) => set(sun !== "" && next !== "" ? next + rest : next)}
      />
    </span>
  );
}

export function Days({ draft: { days }, change }: Part) {
  const choose = (day: Weekday, isOn: boolean) =>
    change({ days: WEEKDAYS.filter((it) => (it === day ? isOn : days.includes(it))) });
  return (
    <fieldset class="clause days">
      <legend>{days.length === 0 ? "Every day, or only on" : "Only on"}</legend>
      {WEEKDAYS.map((day) => (
        <Check
          key={day}
          words={capital(day)}
          isOn={days.includes(day)}
          set={(isOn) => choose(day, isOn)}
        />
      ))}
    </fieldset>
  );
}

export function Place({ draft, change }: Part) {
  const place = draft.place ?? { latitude: "", longitude: "" };
  return (
    <p class="clause">
      For the sun, the house is at
      <Amount
        required
        label="Latitude"
        unit="° north"
        value={place.latitude}
        set={(latitude) => change({ place: { ...place, latitude } })}
      />
      <Amount
        required
        label="Longitude"
        unit="° east"
        value={place.longitude}
        set={(longitude) => change({ place: { ...place, longitude } })}
      />
      <small>South and west are negative. One decimal is enough, and no more is stored.</small>
    </p>
  );
}
