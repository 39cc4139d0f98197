// JSON whose integers keep their digits. `JSON.parse` rounds those beyond 2^53; here they become a
// bigint. A text that a person wrote is refused in words that say where it breaks.

export type Json = null | boolean | number | bigint | string | Json[] | JsonObject;
export type JsonObject = { [name: string]: Json };

/** As deep as the node reads. */
const DEPTH_MAX = 128;
const NUMBER = /-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?/y;
/** An integer that may be beyond 2^53, outside of a longer word. */
const LONG_INTEGER = /(?:^|[:,[\s-])(?:9\d{15}|\d{17,})/;

export function isObject(value: Json | undefined): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Reads what a node sent. The careful reader is slow, so it reads only what needs it. */
export function readAnswer(text: string): Json {
  return LONG_INTEGER.test(text) ? read(text) : JSON.parse(text);
}

/** Reads what a person wrote; throws an `Error` that says where and what is wrong. */
export function read(text: string): Json {
  const reader = new Reader(text);
  const value = reader.value(0);
  reader.end();
  return value;
}

/** The same for a text that is still being written: a mistake in it is an answer, too. */
export function readOrNot(text: string): Json | Error {
  try {
    return read(text);
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

class Reader {
  private at = 0;

  constructor(private readonly text: string) {}

  value(depth: number): Json {
    if (depth > DEPTH_MAX) this.fail(`it is nested more than ${DEPTH_MAX} levels deep`);
    const next = this.peek();
    if (next === "{") return this.object(depth);
    if (next === "[") return this.array(depth);
    if (next === '"') return this.string();
    for (const [word, value] of [
      ["true", true],
      ["false", false],
      ["null", null],
    ] as const) {
      if (this.text.startsWith(word, this.at)) {
        this.at += word.length;
        return value;
      }
    }
    return this.number();
  }

  end(): void {
    if (this.peek() !== "") this.fail("unexpected text after the value");
  }

  private object(depth: number): JsonObject {
    const pairs = new Map<string, Json>();
    this.list("}", () => {
      if (this.peek() !== '"') this.fail('a name in "quotes" is missing');
      const name = this.string();
      if (pairs.has(name)) this.fail(`the name "${name}" appears twice`);
      if (this.peek() !== ":") this.fail(`a colon is missing after "${name}"`);
      this.at += 1;
      pairs.set(name, this.value(depth + 1));
    });
    // Makes a plain property even of the name `__proto__`.
    return Object.fromEntries(pairs);
  }

  private array(depth: number): Json[] {
    const items: Json[] = [];
    this.list("]", () => items.push(this.value(depth + 1)));
    return items;
  }

  private list(close: string, item: () => void): void {
    this.at += 1;
    if (this.peek() !== close) {
      item();
      while (this.peek() === ",") {
        this.at += 1;
        item();
      }
      if (this.peek() !== close) this.fail(`a comma or ${close} is missing`);
    }
    this.at += 1;
  }

  private string(): string {
    const { text } = this;
    let end = this.at + 1;
    while (end < text.length && text[end] !== '"') end += text[end] === "\\" ? 2 : 1;
    try {
      const value: string = JSON.parse(text.slice(this.at, end + 1));
      this.at = end + 1;
      return value;
    } catch {
      this.fail("this string is not closed, or contains a line break or an invalid \\");
    }
  }

  private number(): number | bigint {
    const found = this.match(NUMBER);
    if (!found) {
      this.fail(
        this.peek() === "" ? "a value is missing" : "expected a value; strings need quotes",
      );
    }
    const value = Number(found[0]);
    const isInteger = found[1] === undefined && found[2] === undefined;
    return isInteger && !Number.isSafeInteger(value) ? BigInt(found[0]) : value;
  }

  private match(pattern: RegExp): RegExpExecArray | null {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text);
    if (found) this.at = pattern.lastIndex;
    return found;
  }

  /** The next character other than whitespace, or an empty string at the end. */
  private peek(): string {
    while (" \t\r\n".includes(this.text.charAt(this.at)) && this.at < this.text.length)
      this.at += 1;
    return this.text.charAt(this.at);
  }

  private fail(reason: string): never {
    const lines = this.text.slice(0, this.at).split("\n");
    const column = (lines.at(-1)?.length ?? 0) + 1;
    throw new Error(`Line ${lines.length}, column ${column}: ${reason}.`);
  }
}

/**
 * Writes JSON, with line breaks if `indent` is given. Characters that a screen does not show, or that
 * turn the text around, are written as `\u`.
 */
export function write(value: Json, indent = 0): string {
  return writeAt(value, indent, "\n");
}

function writeAt(value: Json, indent: number, lineBreak: string): string {
  if (typeof value === "bigint") return value.toString();
  if (typeof value === "string") return quote(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const deeper = indent > 0 ? lineBreak + " ".repeat(indent) : "";
  const isArray = Array.isArray(value);
  const parts = isArray
    ? value.map((item) => writeAt(item, indent, deeper))
    : Object.entries(value).map(
        ([name, item]) => `${quote(name)}:${indent > 0 ? " " : ""}${writeAt(item, indent, deeper)}`,
      );
  const [open, close] = isArray ? "[]" : "{}";
  if (parts.length === 0) return `${open}${close}`;
  const last = indent > 0 ? lineBreak : "";
  return `${open}${deeper}${parts.join(`,${deeper}`)}${last}${close}`;
}

/** Controls but for line breaks and tabs, and marks that change the direction of what follows. */
export const UNSEEN =
  /(?![\n\t])[\p{Cc}\p{Zl}\p{Zp}\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff]/gu;

function quote(text: string): string {
  return JSON.stringify(text).replace(UNSEEN, escaped);
}

export function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
