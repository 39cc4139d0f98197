/**
 * Write extensions for Althing in JavaScript: guests that act on a realm through its operations.
 *
 * An extension is the class that `app.js` exports. The host makes an instance, and brings it events:
 *
 *     import { Extension, optional } from "althing/extension";
 *
 *     export default class Byline extends Extension {
 *       onEvent(event) {
 *         if (event.type !== "change" || event.kind !== "written") return;
 *         const input = { entry: event.path, namespace: "by", fields: { writer: event.writer } };
 *         optional(() => this.client.call("action:vdfs.update_metadata.v1", input));
 *       }
 *     }
 *
 * Fields last from event to event, until the host replaces the instance. So lasting data belongs in the
 * realm. There are no files, no `fetch`, no timers and no promises: each call blocks.
 *
 * `althing/extension/testing` runs the same code in Node.js.
 *
 * @module
 */

export * as log from "../log.js";
export { AlthingError } from "../page/error.js";
export { decode as textOf } from "../utf8.js";
export { fromBase64, toBase64 } from "./base64.js";
export { optional } from "./client.js";
export { Extension } from "./life.js";
export { BadRequest } from "./request.js";
export { escapeHtml, Response } from "./response.js";
