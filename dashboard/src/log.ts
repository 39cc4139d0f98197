// The part of the log that this tab has read, newest first, in bounded memory. Most entries are readings
// of sensors, so a node that can leave housekeeping out does.

import { call } from "./api.ts";
import { Cell } from "./cell.ts";
import { isObject, type Json } from "./json.ts";
import { applied } from "./live.ts";
import { isFound, isNumberOf, type Searchable, searchableOf } from "./search.ts";
import type { Entry, Instruction, Outcome } from "./types.ts";

/** The most entries held in memory. Reading further back drops the newest. */
const ROWS_MAX = 5_000;
/** Entries read in one go when a filter finds little. */
const SCAN_MAX = 5_000;
const PAGE_MIN = 100;
const PAGE_MAX = 1_000;

/** What a list needs of an entry. The entry itself may be megabytes long. */
export interface Row extends Searchable {
  index: number;
  kind: Entry["kind"];
  ms: number | null;
  author: string | null;
  summary: string;
  programs: string[];
  /** Actors that were made, or were sent something. */
  actors: string[];
  failed: boolean;
  /** Whether the realm or a node did it for itself, and no person asked for it. */
  isHousekeeping: boolean;
}

export interface LogView {
  rows: Row[];
  /** The first and last entry that were scanned, or 0 before the first read. */
  from: number;
  to: number;
  firstKept: number;
  /** Whether the newest entry is among the rows. */
  isAtEnd: boolean;
  /** Whether everything up to now was read, since a page began to follow. */
  isCurrent: boolean;
  isReading: boolean;
  error: Error | null;
}

const EMPTY: LogView = {
  rows: [],
  from: 0,
  to: 0,
  firstKept: 0,
  isAtEnd: true,
  isCurrent: false,
  isReading: false,
  error: null,
};

export const log = new Cell<LogView>(EMPTY);

let work: Promise<void> = Promise.resolve();
/** Whether a person wants to see housekeeping. */
let wantsAll = false;
/** Whether the node can leave housekeeping out. */
let canLeaveOut = false;

/** Reads housekeeping too, or no longer. */
export function readAll(wanted: boolean): void {
  if (wanted === wantsAll) return;
  wantsAll = wanted;
  if (canLeaveOut && log.value.to > 0) void toNewest();
}

/** Keeps the newest entries coming, until the function that it returns is called. */
export function followLog(): () => void {
  let isWaiting = false;
  const read = () => {
    if (isWaiting || applied.value === 0) return;
    isWaiting = true;
    void enqueue(async () => {
      isWaiting = false;
      await newer(applied.value);
      change({ isCurrent: true });
    });
  };
  change({ isCurrent: false });
  read();
  return applied.watch(read);
}

/**
 * Reads back until `isEnough`, the beginning of the log, or `SCAN_MAX` entries further. The newest
 * entries make room only if `mayLetGo`: a person has asked for older ones.
 */
export function readBack(isEnough: (rows: Row[]) => boolean, mayDropNewest = false): Promise<void> {
  return enqueue(async () => {
    // Where the newest entries could not be read, the reason stays.
    if (log.value.rows.length === 0 && log.value.error !== null) throw log.value.error;
    let size = PAGE_MIN;
    for (let scanned = 0; scanned < SCAN_MAX && !isEnough(log.value.rows); scanned += size) {
      size = Math.min(size * 2, PAGE_MAX);
      if (!mayDropNewest && log.value.rows.length + size > ROWS_MAX) return;
      if (!(await older(size))) return;
    }
  });
}

/** Drops the old entries and jumps to the newest. */
export function toNewest(): Promise<void> {
  return enqueue(() => startAt(applied.value));
}

/** Forgets everything, because the next user may not have access to it. */
export function forgetLog(): void {
  log.value = EMPTY;
}

function enqueue(job: () => Promise<void>): Promise<void> {
  work = work.then(async () => {
    change({ isReading: true });
    try {
      await job();
      change({ error: null });
    } catch (error) {
      change({ error: error instanceof Error ? error : new Error(String(error)) });
    } finally {
      change({ isReading: false });
    }
  });
  return work;
}

async function newer(last: number): Promise<void> {
  const { rows, from, to, isAtEnd } = log.value;
  if (!isAtEnd || last === to) return;
  // After a restore, the log is shorter. After a long sleep, much of it is new.
  if (last < to && !(await isShorter(to))) return;
  const newsMax = leavesOut() ? PAGE_MIN : PAGE_MAX;
  if (to === 0 || last < to || last - to > newsMax) return startAt(last);
  const read = await range(to + 1, last);
  const all = [...(leavesOut() ? read.filter(isChange) : read), ...rows];
  const kept = all.slice(0, ROWS_MAX);
  change({
    rows: kept,
    from: kept.length < all.length ? (kept.at(-1)?.index ?? from) : from,
    to: last,
  });
}

function leavesOut(): boolean {
  return canLeaveOut && !wantsAll;
}

/** Whether the log really ends before `newest`, rather than our index being a moment old. */
async function isShorter(newest: number): Promise<boolean> {
  return (await call("query:log.list.v1", { limit: 1 })).last < newest;
}

async function startAt(last: number): Promise<void> {
  const page = await call("query:log.list.v1", { limit: 1 });
  canLeaveOut = page.from !== undefined;
  const { first_kept: firstKept } = page;
  change({ ...(await before(last + 1, PAGE_MIN, firstKept)), to: last, firstKept, isAtEnd: true });
}

/** Reads `size` entries more; false when there are none. */
async function older(size: number): Promise<boolean> {
  const { rows, from, to, firstKept, isAtEnd } = log.value;
  if (from <= firstKept) return false;
  const read = await before(from, size, firstKept);
  const all = [...rows, ...read.rows];
  const kept = all.slice(-ROWS_MAX);
  const isOver = kept.length < all.length;
  const newest = isOver ? (kept[0]?.index ?? to) : to;
  change({ rows: kept, from: read.from, to: newest, isAtEnd: isAtEnd && !isOver });
  return read.from < from;
}

/** Up to `size` entries before the entry `end`, newest first, and the first one that was scanned. */
async function before(end: number, size: number, firstKept: number) {
  if (leavesOut()) {
    const { entries, from } = await call("query:log.list.v1", {
      before: end,
      limit: size,
      changes: true,
    });
    return { rows: entries.map(rowOf).reverse(), from: from ?? end };
  }
  const from = Math.max(firstKept, end - size);
  return { rows: await range(from, end - 1), from };
}

/** The entries from `from` to `to`, newest first. Large ones come in several answers. */
async function range(from: number, to: number): Promise<Row[]> {
  const rows: Row[] = [];
  for (let next = from; next <= to;) {
    const limit = Math.min(to - next + 1, PAGE_MAX);
    const page = await call("query:log.list.v1", { from: next, limit });
    if (page.entries.length === 0) break;
    rows.push(...page.entries.map(rowOf));
    next = (rows.at(-1)?.index ?? to) + 1;
  }
  return rows.reverse();
}

function change(part: Partial<LogView>): void {
  log.value = { ...log.value, ...part };
}

export function rowOf(entry: Entry): Row {
  const instructions = entry.instructions ?? [];
  const outcomes = [entry.outcome, ...instructions.map((instruction) => instruction.outcome)];
  const failures = outcomes.filter((outcome): outcome is Outcome => outcome?.ok === false);

  return {
    index: entry.index,
    kind: entry.kind,
    ms: entry.timestamp_us == null ? null : entry.timestamp_us / 1_000,
    author: entry.author ?? null,
    summary: entry.summary,
    programs: [...new Set(instructions.map((instruction) => instruction.program))],
    actors: instructions.flatMap(actorOf),
    failed: failures.length > 0,
    isHousekeeping: entry.kind !== "signed" || instructions.every(isUpkeep),
    ...searchableOf(entry),
  };
}

function actorOf({ program, args }: Instruction): string[] {
  const actor = program === "actor" && isObject(args) ? args.actor : undefined;
  return typeof actor === "string" ? [actor] : [];
}

function isUpkeep({ program, method, args }: Instruction): boolean {
  if (program !== "sys") return false;
  if (/^(jobs|leases)\./.test(method)) return ROUTINE.includes(method);
  return method.startsWith("session_") || method === "member_report" || isMeasuring(args);
}

/** Workers and holders of leases repeat these methods all the time. */
const ROUTINE = ["leases.renew", "jobs.offer", "jobs.claim", "jobs.renew", "jobs.progress"];

/** Machines write readings and their own progress every few seconds. Other pages show these. */
const MEASURED =
  /^\/(readings(-history)?|\.althing\/nodes\/(results|extensions|mqtt|facts))\/|^\/\.althing\/nodes\/role-joins$/;

function isMeasuring(args: Json | undefined): boolean {
  const keys = keysIn(args);
  return keys.length > 0 && keys.every((key) => MEASURED.test(key));
}

/** The keys that an instruction names: one, or those of all parts of a transaction. */
function keysIn(args: Json | undefined): string[] {
  if (Array.isArray(args)) return args.flatMap(keysIn);
  if (!isObject(args)) return [];
  if (typeof args.key === "string") return [args.key];
  return Object.values(args).flatMap(keysIn);
}

export function isChange(row: Row): boolean {
  return !row.isHousekeeping;
}

export interface Filter {
  text: string;
  author: string;
  program: string;
  onlyFailures: boolean;
  /** Housekeeping as well. */
  all: boolean;
}

/** The names that the entries themselves do not have. */
export interface Known {
  nameOf: (key: string) => string;
  programOf: ReadonlyMap<string, string>;
}

export function matches(row: Row, filter: Filter, known: Known): boolean {
  const text = filter.text.trim();
  // An entry that is searched by its number always matches.
  const isNamed = isNumberOf(row.index, text);
  if (!filter.all && !isChange(row) && !isNamed) return false;
  if (filter.onlyFailures && !row.failed) return false;
  if (filter.author !== "" && row.author !== filter.author) return false;
  if (filter.program !== "" && !programsOf(row, known).includes(filter.program)) return false;
  if (text === "" || isNamed) return true;
  const author = row.author === null ? "" : known.nameOf(row.author).toLowerCase();
  return isFound(row, author, text);
}

/** The programs that an entry spoke to, also through their actors. */
export function programsOf(row: Row, { programOf }: Known): string[] {
  return [...row.programs, ...row.actors.flatMap((actor) => programOf.get(actor) ?? [])];
}
