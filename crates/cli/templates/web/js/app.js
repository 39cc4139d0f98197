// Keeps one message, which visitors and webhooks can replace.

import { BadRequest, Extension, optional, Response } from "althing/extension";

/** Must be below the path that althing.toml asks for. */
const KEY = "/apps/pinboard/message";
const TEXT_CHARS_MAX = 280;

export default class Board extends Extension {
  /**
   * Each request gets a fresh instance, so all state belongs in the realm.
   * @param {import("althing/extension").Request} request
   */
  onRequest(request) {
    switch (`${request.method} ${request.path}`) {
      case "GET /message":
        return Response.json(this.message());
      case "POST /pin":
        return Response.json(this.pin(request));
      default:
        return Response.text("Not found", { status: 404 });
    }
  }

  message() {
    const stored = optional(() => this.client.call("query:kv.get.v1", { key: KEY }))?.value;
    return stored ? JSON.parse(stored) : { text: this.client.config.settings.placeholder };
  }

  /** @param {import("althing/extension").Request} request */
  pin(request) {
    const text = request.form().get("text")?.trim();
    if (!text || [...text].length > TEXT_CHARS_MAX) {
      throw new BadRequest(`The text must have 1 to ${TEXT_CHARS_MAX} characters.`);
    }
    const message = { text, by: request.visitorName ?? request.hook };
    this.client.call("action:kv.put.v1", { key: KEY, value: JSON.stringify(message) });
    return message;
  }
}
