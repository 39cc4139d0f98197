// Short names for the generated types of jobs.

import type { Schemas } from "../operations.ts";

export type State = Schemas["JobState"];
export type Counts = Schemas["JobCounts"];

/** A number that a client or a task chose. It may have 64 bits. */
export type Wide = number | bigint;

export type Progress = Schemas["JobProgress"];
export type Job = Schemas["ShownJob"];
export type Worker = Schemas["ShownWorker"];
export type Group = Schemas["JobGroup"];
export type Overview = Schemas["JobsOverview"];
export type Schedule = Schemas["ShownSchedule"];
