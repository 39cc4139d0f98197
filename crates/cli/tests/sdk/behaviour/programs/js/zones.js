import { contract, method, text } from "althing";
import { localTime } from "althing/time";

const NIGHT = new Date("2026-07-01T22:30:00Z");

export default contract({
  queries: {
    when: method({ timeZone: text }, (options) => NIGHT.toLocaleString("en-GB", options)),
    day: method({ timeZone: text }, ({ timeZone }) => localTime(NIGHT, timeZone).day),
  },
});
