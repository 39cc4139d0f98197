// Counts the words of each file under /notes into its sidecar words.txt.

import { Extension, log, optional, textOf } from "althing/extension";

/** althing.toml names the same folder, for events and grants. */
const FOLDER = "/notes";
export const SIDECAR = "words.txt";
/** A video in the folder must not use up the time of an event. */
const NOTE_BYTES_MAX = 1 << 17;

export default class Counter extends Extension {
  lettersMin = 1;
  /** @type {string | null} During a resync, the place at which the next page begins. */
  after = null;

  init() {
    const text = this.client.config.settings.letters_min ?? "1";
    if (!/^\d+$/.test(text)) throw new Error(`letters_min: is "${text}"; use a number`);
    this.lettersMin = Number(text);
  }

  /** @param {import("althing/extension").Event} event */
  onEvent(event) {
    // After an error, the same event comes again. So a note that is gone must be no error: `optional`.
    if (event.type === "change" && event.kind === "written") optional(() => this.count(event.path));
    if (event.type !== "resync") return "done";

    // Each page is a step with limits of its own, so the folder may have any size.
    const input = { path: FOLDER, recursive: true, after: this.after, limit: 10 };
    const page = this.client.call("query:vdfs.list_entries.v1", input);
    for (const note of page.entries) optional(() => this.count(note.path));
    this.after = page.next ?? null;
    return this.after === null ? "done" : "more";
  }

  /** @param {string} path */
  count(path) {
    const text = this.textAt(path);
    if (text === null) {
      log.warn(`${path}: is no UTF-8 text of at most ${NOTE_BYTES_MAX} bytes`);
      this.client.writeSidecar(path, SIDECAR, "not counted\n");
      return;
    }
    const letters = (text.match(/\S+/g) ?? []).map((word) => word.match(/[\p{L}\p{N}]/gu) ?? []);
    const words = letters.filter(({ length }) => length >= this.lettersMin).length;
    this.client.writeSidecar(path, SIDECAR, `${words}\n`);
    log.info(`${path}: ${words} words`);
  }

  /** @param {string} path */
  textAt(path) {
    const note = this.client.call("query:vdfs.get_entry.v1", { entry: path });
    if (note.size > NOTE_BYTES_MAX) return null;
    const bytes = this.client.content(note);
    try {
      return textOf(bytes);
    } catch {
      return null;
    }
  }
}
