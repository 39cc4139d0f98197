// Asks the node what a move would do, and runs it. The rules are the node's.

import { call } from "../api.ts";
import type { Output } from "../operations.ts";
import { change } from "../send.ts";
import type { Step } from "./batch.ts";
import type { Choice } from "./choice.ts";
import { PAGE_ITEMS } from "./listing.ts";
import { folderOf } from "./path.ts";

const NAMED_MAX = 5;

type Check = Output<"query:vdfs.check_move.v1">;

export interface Move {
  /** A file or a whole folder. */
  path: string;
  to: string;
  /** The number of files in a folder. */
  files?: number;
}

export interface Plan {
  moves: Move[];
  checks: Check[];
}

/** The person must agree before the move begins. */
export class NeedsConsent extends Error {
  constructor(
    readonly target: string,
    readonly exposure: string | null,
    merges: boolean,
  ) {
    const merged = merges ? `, because ${target} has files already` : "";
    const exposed = exposure === null ? "" : ` Others would see these files there: ${exposure}.`;
    super(`Nothing was moved${merged}.${exposed}`);
  }
}

/** Chosen files go into `target`. A whole folder becomes `target`. */
export async function planMoves({ folder, files }: Choice, target: string): Promise<Plan> {
  if (files === undefined) {
    const move = { path: folder, to: target };
    const check = await checkMoves([move]);
    return { moves: [{ ...move, files: check.files }], checks: [check] };
  }
  return planFiles(files.map(({ path }) => moveInto(target, path)));
}

function takenIn({ checks }: Plan): string[] {
  return checks.flatMap((check) => check.taken);
}

function moveInto(target: string, path: string): Move {
  return { path, to: target + path.slice(folderOf(path).length) };
}

async function planFiles(wanted: Move[]): Promise<Plan> {
  const byPath = new Map(wanted.map((move) => [move.path, move]));
  const moves = [...byPath.values()].filter(({ path, to }) => path !== to);
  const checks: Check[] = [];
  for (let at = 0; at < moves.length; at += PAGE_ITEMS) {
    checks.push(await checkMoves(moves.slice(at, at + PAGE_ITEMS)));
  }
  return { moves, checks };
}

export function checkMoves(moves: Move[]): Promise<Check> {
  const input = { moves: moves.map(({ path, to }) => ({ from: path, to })) };
  return call("query:vdfs.check_move.v1", input, "linearizable");
}

export function hides({ checks }: Plan): boolean {
  return checks.some((check) => check.hides);
}

/** What the node has found that stops the move, or that the person must agree to. */
export function objectionTo(plan: Plan, target: string): Error | null {
  const taken = takenIn(plan);
  if (taken.length > 0) return inTheWay(taken);
  const exposure = plan.checks.find((check) => check.exposure)?.exposure ?? null;
  const merges = plan.checks.some((check) => check.merges);
  return exposure !== null || merges ? new NeedsConsent(target, exposure, merges) : null;
}

type NodeStep = Output<"action:vdfs.move_files.v1">;

export function stepsOf({ path, to }: Move, { widen }: { widen: boolean }): AsyncGenerator<Step> {
  return steps((after) => change("action:vdfs.move_files.v1", { from: path, to, widen, after }));
}

/** A file takes one step, in which others may follow it. */
export function stepsOfFile(step: Promise<NodeStep>): AsyncGenerator<Step> {
  return steps(() => step);
}

/** Calls `ask` with each step's cursor, until the node has no more. */
export async function* steps(
  ask: (after: string | null) => Promise<NodeStep>,
): AsyncGenerator<Step> {
  let after: string | null = null;
  do {
    const step: NodeStep = await ask(after);
    const failures = step.failures.map((it) => ({ path: it.path, error: new Error(it.message) }));
    yield { done: step.paths, failures };
    after = step.next ?? null;
  } while (after !== null);
}

function inTheWay(taken: string[]): Error {
  const more = taken.length > NAMED_MAX ? " and more" : "";
  const named = taken.slice(0, NAMED_MAX).join(", ") + more;
  return new Error(
    `Nothing was moved, because ${named} would be replaced. Choose another folder, or rename first.`,
  );
}
