// The state of one member's store, in words.

import type { Machine } from "../types.ts";
import { count } from "../words.ts";
import type { Report } from "./types.ts";

/** The dot and the words for one member's copies and shards. */
export function copyOf(report: Report): [state: Machine["state"], words: string] {
  if (report.needs_import) return ["unfit", "is missing the realm keys"];
  if (!report.keeps && report.placed === 0) return ["well", "stores nothing"];
  if (report.damaged > 0) return ["unfit", `has ${count(report.damaged, "damaged file")}`];
  if (report.full) return ["unfit", "is full"];
  return report.to_fill > 0 ? ["catching-up", "is fetching its share"] : ["well", "has its share"];
}
