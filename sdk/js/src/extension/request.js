// An HTTP request, as `onRequest` receives it.

import { fromLatin1 } from "../bytes.js";
import { decode, decodeLossy } from "../utf8.js";

/** Unless the handler catches it, the sender gets status 400 and the message. */
export class BadRequest extends Error {
  name = "BadRequest";
}

/** Named values in the order sent. A name may occur more than once. */
class Fields {
  #pairs;

  constructor(pairs) {
    this.#pairs = pairs;
  }

  get(name) {
    return this.getAll(name)[0] ?? null;
  }

  getAll(name) {
    return this.#pairs.filter(([each]) => each === name).map(([, value]) => value);
  }

  entries() {
    return this.#pairs.values();
  }
}

class Headers extends Fields {
  getAll(name) {
    return super.getAll(name.toLowerCase());
  }
}

export class Request {
  /** Takes the record `request` of the world. */
  constructor({ method, target, headers, body }) {
    const [path, query] = splitOnce(target, "?");
    this.method = method;
    this.path = percentDecode(path);
    this.query = parseForm(query);
    this.headers = new Headers(headers.map(({ name, value }) => [name.toLowerCase(), value]));
    this.body = body;
    this.visitor = this.#sender("althing-visitor");
    this.visitorName = this.#sender("althing-visitor-name") ?? this.visitor;
    this.hook = this.#sender("althing-hook");
  }

  text() {
    try {
      // Windows programs begin with a byte order mark.
      return decode(this.body).replace(/^\ufeff/, "");
    } catch {
      throw new BadRequest("the request body is not valid text; send UTF-8");
    }
  }

  json() {
    const text = this.text();
    try {
      return JSON.parse(text);
    } catch (error) {
      throw new BadRequest(`the request body is not valid JSON: ${error.message}`);
    }
  }

  form() {
    if (/^multipart\//i.test(this.headers.get("content-type") ?? "")) {
      throw new BadRequest("multipart forms are not supported; send the form URL-encoded");
    }
    const text = this.text();
    try {
      return parseForm(text, decode);
    } catch {
      throw new BadRequest("the form is not valid text; percent-encode its fields as UTF-8");
    }
  }

  #sender(header) {
    const name = this.headers.get(header);
    return name === null ? null : percentDecode(name);
  }
}

/** The interpreter has no `URLSearchParams`. */
function parseForm(text, toText = decodeLossy) {
  const fields = text.replaceAll("+", " ").split("&").filter(Boolean);
  const decoded = (part) => percentDecode(part, toText);
  return new Fields(fields.map((field) => splitOnce(field, "=").map(decoded)));
}

/** Unlike `decodeURIComponent`, this accepts a stray `%`, as browsers do. */
function percentDecode(text, toText = decodeLossy) {
  return text.replace(/(?:%[0-9a-f]{2})+/gi, (run) => toText(fromLatin1(unescape(run))));
}

function splitOnce(text, separator) {
  const at = text.indexOf(separator);
  return at < 0 ? [text, ""] : [text.slice(0, at), text.slice(at + 1)];
}
