// A counter that tabs follow, and one that they do not.

import { contract, db, method, text } from "althing";

function increment({ name }) {
  const count = db.getJson(name, 0) + 1;
  db.putJson(name, count);
  return count;
}

export default contract({
  calls: { increment: method({ name: text }, increment) },
  queries: { count: method({}, () => db.getJson("followed", 0)) },
});
