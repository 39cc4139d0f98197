// Evaluates POSIX time zone rules such as `CET-1CEST,M3.5.0,M10.5.0/3`. All times are in seconds.

const HOUR = 3600;
const NAME = /<[^>]+>|[A-Za-z]+/;

/** Returns the UTC offset that `rule` gives at a Unix time. */
export function offsetByRule(rule, time) {
  const [offsets, startRule, endRule] = rule.split(",");
  const [, standardText, summerText] = offsets.split(NAME);
  // POSIX counts westwards. Subtracting avoids a negative zero.
  const standard = 0 - seconds(standardText);
  if (startRule === undefined) return standard;

  const summer = summerText === "" ? standard + HOUR : 0 - seconds(summerText);
  const year = new Date(time * 1000).getUTCFullYear();
  const start = wallTime(startRule, year) - standard;
  const end = wallTime(endRule, year) - summer;
  // In the southern hemisphere, summer spans the new year.
  const isSummer = start < end ? start <= time && time < end : start <= time || time < end;
  return isSummer ? summer : standard;
}

/** Resolves `Mmonth.week.weekday/time`, where week 5 is the last of the month. */
function wallTime(transition, year) {
  const [date, time = "2"] = transition.split("/");
  const [month, week, weekday] = date.slice(1).split(".").map(Number);
  const weekStart =
    week === 5 ? Date.UTC(year, month, -6) : Date.UTC(year, month - 1, 7 * week - 6);
  const days = (weekday - new Date(weekStart).getUTCDay() + 7) % 7;
  return weekStart / 1000 + days * 24 * HOUR + seconds(time);
}

/** Parses `[-]hours[:minutes]`. */
function seconds(text) {
  const [hours, minutes = 0] = text.split(":").map(Math.abs);
  return (text.startsWith("-") ? -1 : 1) * (hours * HOUR + minutes * 60);
}
