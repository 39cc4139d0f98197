import { contract, db, fromUtf8, method, text } from "althing";
import { page, play } from "./probes.js";

function entries() {
  for (const [number, entry] of page().entries()) db.putJson(`entry/${number}`, entry);
  return Array.from(db.scan("entry/"), ([, value]) => JSON.parse(fromUtf8(value)));
}

export default contract({
  calls: {
    play: method({ probe: text }, ({ probe }) => {
      db.putJson("last", probe);
      return play(probe, entries);
    }),
  },
  queries: {
    ask: method({ probe: text }, ({ probe }) => play(probe, entries)),
    last: method({}, () => db.getJson("last", "")),
  },
});
