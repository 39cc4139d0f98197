// The uploads of this tab. They run one after the other, also while the person looks at another page.

import { refreshAll } from "../answer.ts";
import { Away, isKind } from "../api.ts";
import { Cell } from "../cell.ts";
import { asError, sleep } from "../live.ts";
import { server } from "../moving/server.ts";
import { firstOf } from "../signals.ts";
import { keepAwake } from "./awake.ts";
import { Transfer } from "./transfer.ts";
import { Twins } from "./twins.ts";

export const UPLOADS_MAX = 1_000;
/** A conflict passes if the node has restarted, or another writer took the path. Other conflicts stay. */
const CONFLICTS_MAX = 3;
const PAUSE_MIN_MS = 250;
const PAUSE_MAX_MS = 5_000;

export interface Upload {
  transfer: Transfer;
  state: "waiting" | "sending" | "interrupted" | "done" | "left-out" | "failed";
  error: Error | null;
  stop: AbortController;
}

export const uploads = new Cell<readonly Upload[]>([]);
let isWorking = false;

export function isOver({ state }: Upload): boolean {
  return state === "done" || state === "left-out" || state === "failed";
}

/** Adds all files, or none if they are too many. Says whether it added them. */
export function addUploads(folder: string, files: File[]): boolean {
  // While uploads are running, the person may not have seen yet that a file was left out.
  const open = uploads.value.filter(({ state }) =>
    state === "left-out" ? isWorking : state !== "done",
  );
  if (open.length + files.length > UPLOADS_MAX) return false;
  const twins = new Twins(folder);
  const added = files.map((file): Upload => {
    const transfer = new Transfer(file, folder + file.name, twins);
    return { transfer, state: "waiting", error: null, stop: new AbortController() };
  });
  uploads.value = [...open, ...added];
  void work();
  return true;
}

export function retry(upload: Upload): void {
  set(upload, "waiting");
  void work();
}

/** Stores a file that the node has left out. */
export function addAgain(upload: Upload): void {
  upload.transfer.again = true;
  upload.transfer.leftOut = null;
  upload.transfer.sent = 0;
  upload.transfer.mayBeWritten = false;
  retry(upload);
}

/** Stops the chosen uploads, or all, and takes them off the list. */
export function forgetUploads(isChosen: (upload: Upload) => boolean = () => true): void {
  for (const upload of uploads.value.filter(isChosen)) upload.stop.abort();
  uploads.value = uploads.value.filter(({ stop }) => !stop.signal.aborted);
}

function set(upload: Upload, state: Upload["state"], error: Error | null = null): void {
  Object.assign(upload, { state, error });
  uploads.value = [...uploads.value];
}

async function work(): Promise<void> {
  if (isWorking) return;
  isWorking = true;
  // A page that is loaded again has lost its files, so the browser asks first.
  const warn = (event: Event) => event.preventDefault();
  window.addEventListener("beforeunload", warn);
  const letSleep = keepAwake();
  const next = () => uploads.value.find(({ state }) => state === "waiting");
  for (let upload = next(); upload; upload = next()) await send(upload);
  window.removeEventListener("beforeunload", warn);
  letSleep();
  isWorking = false;
  refreshAll();
}

async function send(upload: Upload): Promise<void> {
  const { signal } = upload.stop;
  let conflicts = 0;
  for (let failures = 0; !signal.aborted; failures += 1) {
    const { left } = server.value;
    try {
      await upload.transfer.run(signal, () => set(upload, "sending"));
      return set(upload, upload.transfer.leftOut === "removed" ? "left-out" : "done");
    } catch (error) {
      // The next member has none of the file's bytes, so any step may have failed.
      if (left.aborted) continue;
      const passes = isKind(error, "conflict")
        ? ++conflicts <= CONFLICTS_MAX
        : error instanceof Away || isKind(error, "unavailable");
      set(upload, passes ? "interrupted" : "failed", asError(error));
      if (!passes) return;
    }
    await sleep(Math.min(PAUSE_MIN_MS * 2 ** failures, PAUSE_MAX_MS), firstOf(signal, left));
  }
}
