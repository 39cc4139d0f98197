// An HTTP response, as `onRequest` returns it.

import { decode, encode } from "../utf8.js";

export class Response {
  constructor(body = null, { status = 200, headers = {} } = {}) {
    if (!Number.isInteger(status) || status < 200 || status > 599) {
      throw new RangeError(`a response cannot have the status ${status}; use 200 to 599`);
    }
    this.status = status;
    this.headers = Object.fromEntries(
      Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]),
    );
    if (typeof body === "string") {
      // Without a type, a browser might take a visitor's text for HTML.
      this.headers["content-type"] ??= "text/plain; charset=utf-8";
      this.body = encode(body);
    } else if (body === null || body instanceof Uint8Array) {
      this.body = body ?? new Uint8Array();
    } else {
      throw new TypeError("a response body must be text or a Uint8Array; try Response.json");
    }
  }

  static text(text, options) {
    return new Response(text, options);
  }

  static html(html, options) {
    return withType("text/html; charset=utf-8", html, options);
  }

  static json(value, options) {
    return withType("application/json", JSON.stringify(value ?? null), options);
  }

  static redirect(url, status = 303) {
    return new Response(null, { status, headers: { location: url.replace(/[^!-~]+/g, encodeURI) } });
  }

  text() {
    return decode(this.body);
  }

  json() {
    return JSON.parse(this.text());
  }
}

/** Makes `text` safe between tags and in quoted attributes. */
export function escapeHtml(text) {
  return String(text).replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

function withType(type, body, { status, headers } = {}) {
  return new Response(body, { status, headers: { "content-type": type, ...headers } });
}
