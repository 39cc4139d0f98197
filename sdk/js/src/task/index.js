/**
 * Write tasks for Althing in JavaScript: guests that do the work of a job on one worker.
 *
 *     import { task, text } from "althing/task";
 *
 *     export default task({
 *       args: { name: text.about("Name of the file that gets all inputs.") },
 *       run({ name }, job) {
 *         const file = job.create(name);
 *         for (const input of job.inputs) {
 *           for (const piece of job.open(input)) file.write(piece);
 *         }
 *         return `${job.inputs.length} files`;
 *       },
 *     });
 *
 * Each attempt gets a fresh instance. If `run` returns, all its files and keys reach the realm together.
 * `Permanent` or wrong arguments make the job dead at once. After any other exception, the job gets its
 * next attempt. `log` and `console` write to `althing job logs`.
 *
 * The clock and the random numbers are real. There are no timers and no promises: each call blocks.
 *
 * `althing/task/testing` runs the same code in Node.js.
 *
 * @module
 */

export * as log from "../log.js";
export * from "../public-types.js";
export { decode as fromUtf8, encode as utf8 } from "../utf8.js";
export { Failure, Passing, Permanent } from "./failure.js";
export { task } from "./task.js";
