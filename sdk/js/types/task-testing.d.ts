import type { Bytes } from "./index.js";
import type { Task } from "./task.js";

/** What a job offers to its task. */
export interface Offer {
  /** The content of each input, by path. */
  inputs: Record<string, Bytes>;
  places: string[];
  /** Files of granted folders, each under `FOLDER/PATH`. */
  files: Record<string, Bytes>;
  /** For each granted address, a function that answers each write. */
  addresses: Record<string, (written: Uint8Array) => Bytes | undefined>;
}

/** An attempt that has succeeded. */
export interface Done {
  /** The value of the job. */
  value: string;
  /** Files and keys, by the names that the task gave. */
  outputs: Map<string, Uint8Array>;
  /** The last progress. */
  progress: { done: number; total: number; note: string };
}

/** A job in memory. */
export class MockJob implements Offer {
  constructor(offer?: Partial<Offer>);
  inputs: Offer["inputs"];
  places: Offer["places"];
  files: Offer["files"];
  addresses: Offer["addresses"];
  /** Whether the task finds its attempt cancelled. */
  isCancelled: boolean;
  /** The lines of all attempts. */
  logs: { level: "debug" | "info" | "warn" | "error"; text: string }[];
  /** Runs the next attempt, from the last checkpoint. Throws `Passing` or `Permanent` if it fails. */
  run(task: Task, args?: object): Done;
}
