// The later work of one program in a test realm. Time passes, and jobs end, only when the test says so.

import { ContractError } from "../errors.js";
import { parse } from "../json.js";

export class Agenda {
  /** By name: `{ method, args }` with `atUs` or `job`. */
  items = new Map();

  /** A function that makes everything as it is now. */
  saved() {
    const items = new Map(this.items);
    return () => {
      this.items = items;
    };
  }

  /** The open jobs, by name. */
  get jobs() {
    const open = [...this.items].filter(([, item]) => item.job !== undefined);
    return Object.fromEntries(open.map(([name, { job }]) => [name, job]));
  }

  /** Makes the call due that waits for the job `name`. */
  endJob(name, result, nowUs) {
    const { job, method, args } = this.items.get(name) ?? {};
    if (job === undefined) throw new Error(`job ${name}: is not open`);
    this.items.set(name, { atUs: nowUs, method, args: { ...args, result } });
  }

  /** The name and the item of the earliest call that is due by `endUs`. */
  firstDue(endUs) {
    const due = [...this.items].filter(([, { atUs }]) => atUs <= endUs);
    return due.sort(([a, x], [b, y]) => x.atUs - y.atUs || (a < b ? -1 : 1))[0];
  }

  /** The interface `later` for one call. */
  forCall(checkWrites) {
    const add = (name, awaited, method, args) => {
      checkWrites("later");
      if (this.items.get(name)?.job !== undefined) {
        const text = `later work ${name}: waits for the result of a job; cancel it first`;
        throw new ContractError(text, "conflict");
      }
      this.items.set(name, { ...awaited, method, args: parse(args) });
    };
    return {
      call: (name, atUs, method, args) => add(name, { atUs }, method, args),
      job: (name, job, method, args) => add(name, { job: parse(job) }, method, args),
      cancel: (name) => {
        checkWrites("later.cancel");
        return this.items.delete(name);
      },
    };
  }
}
