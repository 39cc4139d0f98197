// The answers of the node's operations, as far as the page reads them.

import type { Json } from "./json.ts";

/** `query:house.show.v1` */
export interface House {
  name: string;
  realm: string;
  member: number;
  index: number;
  sentence: string;
  rest: string;
  needs: Need[];
  voters: number;
  answering: number;
  /** Machines that may still fail while writes, files and puts go on. */
  may_fail: number;
  machines: Machine[];
  last_backup?: object;
  /** Present on an observer. */
  reads?: object;
}

export interface Need {
  id: string;
  title: string;
  reason: string;
  since_us?: number;
  remedy?: string;
  command?: string;
}

export interface Machine {
  id: number;
  name: string;
  key: string;
  role: string;
  leads: boolean;
  here: boolean;
  state: "well" | "catching-up" | "away" | "unfit";
  says: string;
  heard_us?: number;
  behind?: number;
  address?: string;
  version?: string;
  /** What would stop or be lost without it. Absent if the node cannot tell. */
  without?: Effect[];
}

export interface Effect {
  kind: "lost" | "at-risk" | "stops" | "unknown";
  part: string;
  text: string;
}

/** `query:name.list.v1` */
export interface Names {
  names: { key: string; name: string; is: string }[];
}

/** `query:log.list.v1` */
export interface LogPage {
  entries: Entry[];
  /** The first entry that was looked at, where the node can leave housekeeping out. */
  from?: number;
  first_kept: number;
  last: number;
}

export interface Entry {
  index: number;
  term: number;
  kind: "signed" | "tick" | "checkpoint" | "engine";
  summary?: string;
  timestamp_us?: number;
  author?: string;
  signature?: string;
  session?: number;
  sequence?: number;
  instructions?: Instruction[];
  outcome?: Outcome;
  checkpoint?: Record<string, Json>;
}

export interface Instruction {
  program: string;
  method: string;
  args?: Json;
  args_base64?: string;
  outcome?: Outcome;
}

export interface Outcome {
  index: number;
  ok: boolean;
  kind?: string;
  message?: string;
  output?: Json;
  output_base64?: string;
  events?: Emitted[];
  fuel: number;
}

export interface Emitted {
  program: string;
  topic: string;
  data?: Json;
  data_text?: string;
  data_base64?: string;
}

/** `query:program.list.v1` */
export interface Programs {
  programs: Program[];
}

export interface Program {
  program: string;
  active?: Image;
  staged?: Image;
  owner: string;
  disabled?: { index: number; removing: boolean };
  held_capsules?: number;
  held_bytes?: number;
}

export interface Image {
  image: string;
  kind: "contract" | "actor" | "placement";
  version: string;
  description: string;
}

/** `query:program.query.v1` and `action:program.call.v1` */
export interface Answer {
  output?: Json;
  output_base64?: string;
  fuel: number;
  index: number;
  events?: Emitted[];
}

/** `query:program.logs.v1` and `query:actor.logs.v1` */
export interface Lines {
  lines: { number: number; index: number; actor?: string; level: string; text: string }[];
}

/** `query:actor.list.v1` */
export interface Actors {
  actors: Actor[];
  more: boolean;
}

export interface Actor {
  actor: string;
  program: string;
  status: "running" | "stopped" | "removing";
  step: number;
  waiting: number;
}

/** `query:actor.state.v1` */
export interface ActorState {
  info: Actor;
  step: number;
  state?: Json;
  replay_from?: number;
}

/** `query:actor.history.v1` */
export interface History {
  steps: Step[];
  more: boolean;
  last: number;
}

export interface Step {
  step: number;
  kind: "begun" | "message" | "rollback" | "migrated" | "unknown";
  index: number;
  timestamp_us: number;
  fuel: number;
  from?: Sender;
  message?: Json;
  to?: number;
  from_version?: string;
  failure?: { kind: string; message: string };
  sends?: { to: string; message?: Json }[];
}

export interface Sender {
  kind: "key" | "actor" | "timer" | "topic" | "unknown";
  key?: string;
  actor?: string;
  timer?: string;
  program?: string;
  topic?: string;
}

/** `query:actor.letters.v1` */
export interface Letters {
  letters: {
    letter: number;
    actor: string;
    message: Json;
    failure: { message: string };
    timestamp_us: number;
  }[];
}

/** `query:actor.describe.v1` and `query:program.describe.v1` */
export interface Description {
  description?: Json;
}

/** `action:actor.request.v1` */
export interface Reply {
  step: number;
  state?: Json;
  sends: { to: string; message?: Json }[];
  fuel: number;
  index: number;
}

/** `query:kv.list.v1` */
export interface Pairs {
  items: { key?: string; value?: string }[];
}

/** `query:readings.list.v1`, and the event `readings` of the stream. */
export interface Readings {
  now_us: number;
  readings: Reading[];
}

export interface Reading {
  series: string;
  node: string;
  plugin: string;
  name: string;
  /** There is no number when the quality is `bad`. */
  value: number | null;
  unit: string;
  quality: "good" | "uncertain" | "bad";
  reason?: string | null;
  time_us: number;
  interval_us: number;
  simulated?: boolean;
  /** Three intervals passed without a new reading. */
  stale: boolean;
}

/** `query:readings.history.v1`: four arrays of one length. A gap is one row of nulls. */
export interface SeriesHistory {
  unit: string;
  simulated?: boolean;
  step_us: number;
  times_us: number[];
  mean: (number | null)[];
  min: (number | null)[];
  max: (number | null)[];
}

/** `query:device.list.v1`: what is at the machine that answers. */
export interface Devices {
  /** The name with which the series of the machine begin. */
  node: string;
  /** `simulated`, `linux`, or `machine` for the computer alone. None where no plugin can run. */
  board: string | null;
  interval_us: number;
  plugins: Plugin[];
  devices: Device[];
  /** Colours, such as `#00ff00`. */
  leds: string[];
  /** Whether the board has a small display. */
  screen: boolean;
  permission_file: string | null;
  /** The mistake for which that file is not in force. */
  permission_error: string | null;
  /** What the owner should look at, such as a file that is passed over. */
  notices: string[];
}

export interface Device {
  name: string;
  bus: string;
  fault: string | null;
}

export interface Plugin {
  name: string;
  kinds: string[];
  state: "starting" | "running" | "failed" | "off";
  error: string | null;
  file: string | null;
  /** Why its changed file is not in force. The old version goes on. */
  reload_error: string | null;
  reloads: number;
  denials: { what: string; section: string; line: string }[];
  interval_us: number;
  since_us: number;
  polls: number;
  late: number;
  poll_us: number;
  memory_bytes: number;
  log: { time_us: number; level: string; message: string }[];
}

/** `action:plugin.page.v1` */
export interface Ticket {
  path: string;
}
