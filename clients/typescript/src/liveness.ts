// Tells a dead machine from a slow member. On an open connection, both are silent.

import type { Socket } from "node:net";

/** In milliseconds. */
export const patience = {
  /** How long a member may take to accept a connection and say who it is. */
  reach: 5_000,
  /** After this much silence, the member is asked over a second connection whether it lives. */
  quiet: 2_000,
  /**
   * It is dead if it fails to answer for so long. A member that shuts down refuses the question,
   * and needs 5 seconds to finish its requests.
   */
  doubt: 6_000,
  /** A member that answered so recently is taken to be alive. */
  fresh: 1_000,
  /** A member that is never silent is asked all the same, because its answer names new members. */
  refresh: 30_000,
};

/** Counters are polled, because a listener for data would take the bytes from their reader. */
const CHECKS_PER_QUIET = 4;

/** Calls `onDeath` if nothing moves on `socket`, and `isAlive` keeps saying no. The result ends the watch. */
export function watchSocket(
  socket: Socket,
  isAlive: () => Promise<boolean>,
  onDeath: () => void,
): () => void {
  const traffic = () => socket.bytesRead + socket.bytesWritten;
  let seen = traffic();
  let heardAt = performance.now();
  let askedAt = heardAt;
  let doubtedSince: number | undefined;
  let isOver = false;

  async function check(): Promise<void> {
    const now = performance.now();
    if (traffic() !== seen) {
      [seen, heardAt] = [traffic(), now];
      doubtedSince = undefined;
    }
    if (doubtedSince !== undefined && now - doubtedSince >= patience.doubt) return onDeath();
    const isQuiet = now - Math.max(heardAt, askedAt) >= patience.quiet;
    if (isQuiet || now - askedAt >= patience.refresh) {
      doubtedSince = (await isAlive()) ? undefined : (doubtedSince ?? now);
      askedAt = performance.now();
    }
    if (!isOver) timer.refresh();
  }

  const timer = setTimeout(check, patience.quiet / CHECKS_PER_QUIET).unref();
  return () => {
    isOver = true;
    clearTimeout(timer);
  };
}
