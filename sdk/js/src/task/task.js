// A task: its definition, and one attempt at a job.

import { logDefect } from "../defects.js";
import { outcomeOf } from "../errors.js";
import { finished } from "../hooks.js";
import { parse, stringified } from "../json.js";
import { object } from "../types.js";
import { Failure, Passing, Permanent } from "./failure.js";
import { Job } from "./job.js";

class Task {
  constructor(args, place, run) {
    this.args = object(args);
    this.place = place;
    this.run = run;
  }
}

/** A task, to be exported as the default of `app.js`. */
export function task({ args = {}, place, run, ...others }) {
  const [other] = Object.keys(others);
  if (other) throw new TypeError(`task: unknown field \`${other}\`; use args, place, run`);
  if (typeof run !== "function") throw new TypeError("task: `run` must be a function");
  if (place !== undefined && typeof place !== "string") {
    throw new TypeError('task: `place` must be a path, such as "/results"');
  }
  return new Task(args, place, run);
}

/** Whether `task` has made this value. */
export function isTask(value) {
  return value instanceof Task;
}

/** The entry of the task in `althing job types`. */
export function describe({ args, place }) {
  return { schema: stringified(args.schema(), "schema"), place };
}

/** Runs an attempt at `record`, the world's `job`. Gives the job's value, or throws a `Failure`. */
export function attempt(task, record) {
  const args = argumentsOf(task, record.arguments);
  try {
    const value = finished("run", () => task.run(args, new Job(record))) ?? "";
    if (typeof value === "string") return value;
    throw new TypeError("run: must return a string or nothing; use String() or JSON.stringify()");
  } catch (error) {
    if (error instanceof Failure) throw error;
    logDefect(error);
    throw new Passing(outcomeOf(error), { cause: error });
  }
}

function argumentsOf(task, json) {
  try {
    return task.args.decode(parse(json));
  } catch (error) {
    throw new Permanent(`arguments: ${error.message}; \`althing job types NAME\` shows them`);
  }
}
