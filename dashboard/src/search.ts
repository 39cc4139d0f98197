// The text in which a search of the log looks: everything that the page shows of an entry.

import { textOf } from "./bytes.ts";
import { isObject, type Json } from "./json.ts";
import type { Entry, Instruction, Outcome } from "./types.ts";
import { number } from "./words.ts";

/** Letters that are kept of an entry; with these, thousands of entries fit into a phone. */
const TEXT_MAX = 4_000;
/** Every short number is somewhere in the digits of a hash, so a hash is found by its beginning. */
const HASH = /\b[0-9a-f]{64}\b/g;
const HASH_START_MIN = 6;

export interface Searchable {
  text: string;
  hashes: string[];
  /** Whether the entry is longer than what is searched. */
  isCut: boolean;
}

export function searchableOf(entry: Entry): Searchable {
  const words = [entry.summary, entry.kind];
  for (const instruction of entry.instructions ?? []) addInstruction(words, instruction);
  if (entry.outcome) addOutcome(words, entry.outcome);
  const all = words.join(" ");
  const text = all.slice(0, TEXT_MAX).toLowerCase();
  const hashes = [...(entry.author == null ? [] : [entry.author]), ...(text.match(HASH) ?? [])];
  return { text: text.replace(HASH, ""), hashes, isCut: all.length > TEXT_MAX };
}

function addInstruction(words: string[], instruction: Instruction): void {
  const { program, method, args, args_base64: base64, outcome } = instruction;
  words.push(`${program}/${method}`);
  addJson(words, args);
  addBytes(words, base64);
  if (outcome) addOutcome(words, outcome);
}

function addOutcome(words: string[], outcome: Outcome): void {
  words.push(outcome.kind ?? "", outcome.message ?? "");
  addJson(words, outcome.output);
  addBytes(words, outcome.output_base64);
  for (const event of outcome.events ?? []) {
    words.push(event.program, event.topic, event.data_text ?? "");
    addJson(words, event.data);
    addBytes(words, event.data_base64);
  }
}

/** Names and values, without the marks of JSON between them. */
function addJson(words: string[], value: Json | undefined): void {
  if (Array.isArray(value)) {
    for (const item of value) addJson(words, item);
  } else if (isObject(value)) {
    for (const [name, item] of Object.entries(value)) {
      words.push(name);
      addJson(words, item);
    }
  } else if (value !== undefined && value !== null) {
    words.push(String(value));
  }
}

function addBytes(words: string[], base64: string | null | undefined): void {
  if (base64 != null) words.push(textOf(base64) ?? "");
}

/** Whether `asked` is the number of an entry, such as `10`, `1,024` or `entry 10`. */
export function isNumberOf(index: number, asked: string): boolean {
  const named = asked
    .trim()
    .toLowerCase()
    .replace(/^entry\s*/, "");
  return named === String(index) || named === number(index);
}

/** Whether each word of `asked` is somewhere in the entry, or in the name of its author. */
export function isFound(entry: Searchable, author: string, asked: string): boolean {
  const isThere = (word: string) =>
    entry.text.includes(word) ||
    author.includes(word) ||
    (word.length >= HASH_START_MIN && entry.hashes.some((hash) => hash.startsWith(word)));
  return asked.toLowerCase().split(/\s+/).every(isThere);
}
