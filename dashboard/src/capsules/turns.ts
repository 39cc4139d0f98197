/** Runs a limited number of tasks at once. A cancelled task leaves the queue. */
export class Turns {
  private readonly waiting = new Set<() => void>();

  constructor(private free: number) {}

  async run<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
    signal.throwIfAborted();
    if (this.free > 0) this.free -= 1;
    else await this.wait(signal);
    try {
      return await work();
    } finally {
      const [next] = this.waiting;
      if (next === undefined) this.free += 1;
      else next();
    }
  }

  private wait(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const begin = () => {
        this.waiting.delete(begin);
        resolve();
      };
      this.waiting.add(begin);
      signal.addEventListener("abort", () => this.waiting.delete(begin) && reject(signal.reason));
    });
  }
}
