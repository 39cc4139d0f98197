// The outputs of `query:jobs.*`, as far as the page reads them.

import type { JsonObject } from "../json.ts";

export type State = "queued" | "delayed" | "blocked" | "running" | "done" | "dead" | "cancelled";
export type Counts = Record<State, number>;

/** A number that a client or a task chose. It may have 64 bits. */
export type Wide = number | bigint;

export interface Progress {
  done: Wide;
  /** 0 if unknown. */
  total: Wide;
  note: string;
}

export interface Wait {
  text: string;
  remedy: string | null;
  is_stuck: boolean;
}

export interface Job {
  id: number;
  state: State;
  type: string;
  arguments: JsonObject;
  inputs: string[];
  places: string[];
  requires: string[];
  attempts: number;
  priority: number;
  deadline_at_us: Wide | null;
  author: string;
  group: string | null;
  schedule: string | null;
  requested: number;
  requested_us: number;
  changed: number;
  changed_us: number;
  start_us: Wide | null;
  after: number[];
  attempt: number;
  lost: number;
  worker: string | null;
  claimed_us: number | null;
  progress: Progress | null;
  error: string | null;
  value: string | null;
  written: string[];
  written_count: number;
  waits: Wait | null;
}

export interface Worker {
  name: string;
  key: string;
  labels: Record<string, string>;
  types: string[];
  runs_tasks: boolean;
  slots: number;
  is_away: boolean;
  offered_us: number;
  running: { id: number; type: string; claimed_us: number; progress: Progress | null }[];
}

export interface Group {
  name: string;
  counts: Counts;
}

export interface Overview {
  counts: Counts;
  entered: Counts;
  workers: Worker[];
  waiting: { type: string; jobs: number; waits: Wait }[];
  groups: Group[];
  rules: { limits: Record<string, number>; paused: string[] };
  now_us: number;
}

export interface Schedule {
  name: string;
  type: string;
  cron: string;
  zone: string;
  zone_name: string | null;
  next_us: Wide | null;
  last_job: number | null;
  last_state: string | null;
  obstacle: { text: string } | null;
  skipped: string | null;
  is_refused: boolean;
}
