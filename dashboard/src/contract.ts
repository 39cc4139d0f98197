// A contract's own description: its calls and queries, each with a text and the schema of its arguments.

import { isObject, type Json, type JsonObject } from "./json.ts";
import type { Input } from "./operations.ts";
import type { Schema } from "./schema.ts";
import { plain } from "./words.ts";

/** The form of descriptions that this page reads. */
const FORMAT = 1;

export interface Contract {
  /** The author's text, by paragraphs. */
  about: string[];
  calls: Method[];
  queries: Method[];
}

export interface Method {
  name: string;
  about: string[];
  /** Of all arguments together. */
  args: Schema;
}

/** How a method is reached, and what a person presses for it. */
export const WAYS = {
  call: { operation: "action:program.call.v1", words: "Call (recorded in the log)" },
  query: { operation: "query:program.query.v1", words: "Query (read-only)" },
} as const;

export type Way = keyof typeof WAYS;
export type ProgramOperation = (typeof WAYS)[Way]["operation"];

/** Null where there is nothing to make forms of. A list that is read in part would hide methods. */
export function contractIn(description: Json | undefined): Contract | null {
  if (!isObject(description) || description.format !== FORMAT) return null;
  const calls = methodsIn(description.calls);
  const queries = methodsIn(description.queries);
  if (calls === null || queries === null || calls.length + queries.length === 0) return null;
  return { about: paragraphsOf(description), calls, queries };
}

function methodsIn(list: Json | undefined): Method[] | null {
  if (!Array.isArray(list)) return null;
  const methods = list.flatMap((method) => {
    if (!isObject(method) || typeof method.name !== "string") return [];
    const args = isObject(method.args) ? method.args : {};
    return [{ name: method.name, about: paragraphsOf(method), args }];
  });
  return methods.length === list.length ? methods : null;
}

function paragraphsOf({ about }: JsonObject): string[] {
  return typeof about === "string" ? plain(about).split("\n").filter(Boolean) : [];
}

/** The input of the operation. Empty arguments are left out. */
export function inputOf(program: string, method: string, args: Json): Input<ProgramOperation> {
  const isEmpty = isObject(args) && Object.keys(args).length === 0;
  return isEmpty ? { program, method } : { program, method, args };
}
