// The state of the store, in words.

import type { Machine } from "../types.ts";
import { count, size } from "../words.ts";
import type { Answers, Report } from "./types.ts";

/** The number of capsules and of their complete copies. Null if no member knows a capsule. */
export function summaryOf({ members }: Answers<Report>): string | null {
  const reports = members.flatMap(({ answer }) => answer ?? []);
  const known = reports.find(({ paths }) => paths > 0);
  if (known === undefined) return null;
  const copies = count(reports.filter(hasAll).length, "machine has", "machines have");
  return `${count(known.paths, "capsule")}, ${size(known.bytes)} in all. ${copies} a complete copy.`;
}

function hasAll({ keeps, to_fill, damaged, needs_import }: Report): boolean {
  return keeps && to_fill === 0 && damaged === 0 && !needs_import;
}

/** The dot and the words for one member's copy. */
export function copyOf(report: Report): [state: Machine["state"], words: string] {
  if (report.needs_import) return ["unfit", "lacks the realm keys"];
  if (!report.keeps) return ["well", "keeps no copy"];
  if (report.damaged > 0) return ["unfit", `has ${count(report.damaged, "damaged capsule")}`];
  if (report.full) return ["unfit", "has no room for more"];
  return report.to_fill > 0 ? ["catching-up", "fills its copy"] : ["well", "has a complete copy"];
}
