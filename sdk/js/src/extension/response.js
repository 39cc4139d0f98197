// An HTTP response, as `onRequest` returns it.

import { bytesOf, decode, encode } from "../utf8.js";

export class Response {
  constructor(body = null, options = {}) {
    if (typeof options !== "object") {
      throw new TypeError(`a response's options must be an object; write { status: ${options} }`);
    }
    const { status = 200, headers = {} } = options;
    if (!Number.isInteger(status) || status < 200 || status > 599) {
      throw new RangeError(`a response cannot have the status ${status}; use 200 to 599`);
    }
    this.status = status;
    this.headers = headersOf(headers);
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

  static file(path, options) {
    const response = new Response(null, options);
    response.headers["althing-file"] = encodeURI(path);
    return response;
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

/** Takes an object, or pairs as the Fetch standard allows them. A repeated name becomes an array. */
function headersOf(given) {
  const headers = {};
  for (const [name, value] of Symbol.iterator in given ? given : Object.entries(given)) {
    const key = name.toLowerCase();
    headers[key] = Object.hasOwn(headers, key) ? [headers[key], value].flat() : value;
  }
  return headers;
}

function withType(type, text, options) {
  const response = new Response(bytesOf(text), options);
  response.headers["content-type"] ??= type;
  return response;
}
