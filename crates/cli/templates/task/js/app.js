// Collects the lines of all inputs that contain a text.

import { log, task, text } from "althing/task";

export default task({
  // `althing job types` shows the arguments with their texts.
  args: { text: text.min(1).about("The text to look for.") },

  run(args, job) {
    let found = 0;
    for (const [index, input] of job.inputs.entries()) {
      log.info(`reading ${input}`);
      const output = job.create(input.slice(input.lastIndexOf("/") + 1));
      for (const line of job.open(input).lines()) {
        if (!line.includes(args.text)) continue;
        output.write(`${line}\n`);
        found += 1;
      }
      output.close();
      job.progress(index + 1, job.inputs.length, input);
    }
    return `${found} found`;
  },
});
