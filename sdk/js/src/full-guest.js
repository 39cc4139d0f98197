// The imports of semantics 4. Only a component whose world has them includes this module.

import later from "althing:contract/later@0.1.0";
import people from "althing:contract/people@0.1.0";
import steps from "althing:contract/steps@0.1.0";
import tables from "althing:contract/tables@0.1.0";
import { capsules } from "./capsule-guest.js";
import { asked } from "./guest.js";

function fallible(wit, names) {
  return Object.fromEntries(names.split(" ").map((name) => [name, asked(wit[name])]));
}

/** The optional interfaces, for `exported`. */
export const optional = {
  capsules,
  tables: fallible(tables, "get insert put update delete page"),
  later: fallible(later, "call job cancel"),
  people,
  steps: { cursor: steps.cursor, continueAt: asked(steps.continueAt) },
};
