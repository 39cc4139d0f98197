import { task, text } from "althing/task";
import { play } from "./probes.js";

export default task({
  args: { probe: text },
  run: ({ probe }, job) => play(probe, () => [...job.open(job.inputs[0]).lines()]),
});
