// A program that runs beside the test, and ways to wait for what it does.

import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

/** Only a failure takes so long. */
export const PATIENCE_MS = 90_000;
const POLL_EVERY_MS = 100;

/** Repeats `check` until it no longer throws, and gives its result. */
export async function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  const deadline = Date.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
    await sleep(POLL_EVERY_MS);
  }
}

export class Program {
  /** Its output and its errors so far. */
  readonly lines: string[] = [];
  /** Resolves to its exit code. */
  readonly ended: Promise<number | null>;

  constructor(private readonly child: ChildProcessWithoutNullStreams) {
    for (const input of [child.stdout, child.stderr]) {
      createInterface({ input }).on("line", (line) => this.lines.push(line));
    }
    this.ended = new Promise((resolve) => child.on("close", resolve));
  }

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  async prints(words: string): Promise<void> {
    const hasPrinted = () => this.lines.some((line) => line.includes(words));
    const failure = () => new Error(`no line has "${words}":\n${this.lines.join("\n")}`);
    await eventually(() => {
      if (!hasPrinted() && this.isRunning) throw failure();
    });
    if (!hasPrinted()) await this.ended;
    if (!hasPrinted()) throw failure();
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  async stop(): Promise<void> {
    this.signal("SIGKILL");
    await this.ended;
  }
}
