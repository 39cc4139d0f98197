import { DAY_SECONDS } from "../../people.ts";

const DAYS = { "After a day": 1, "After a week": 7, "After a month": 30, "After a year": 365 };

interface Props {
  /** 0: the token has no end. */
  seconds: number;
  set: (seconds: number) => void;
  mayLast?: true;
}

export function Lifetime({ seconds, set, mayLast }: Props) {
  return (
    <label class="field">
      <span>Expires</span>
      <select value={seconds} onChange={(event) => set(Number(event.currentTarget.value))}>
        {mayLast && <option value={0}>Never</option>}
        {Object.entries(DAYS).map(([words, days]) => (
          <option key={days} value={days * DAY_SECONDS}>
            {words}
          </option>
        ))}
      </select>
    </label>
  );
}
