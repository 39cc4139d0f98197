// The node's sentences name series by their ids. The page says them in the words of its forms.

import { POSITIONS, type Switch, switchWords } from "../switches.ts";
import { plain } from "../words.ts";
import { MQTT_NODE, type Titles } from "./titles.ts";

/** A quoted text is matched as a whole, so that an id inside it stays as its author wrote it. */
const QUOTED = `"[^"]*"`;
const SERIES = String.raw`(?<![^ ])[\w-]+/[\w-]+/[\w-]+(?![\w/-])`;

export interface Vocabulary {
  titles: Titles;
  switches: Switch[];
}

/** `text`, ready to show. A topic looks like an id, so only `series` and the inputs of MQTT count as ids. */
export function reword(text: string, series: string[], vocabulary: Vocabulary): string {
  const phrases = switchPhrases(vocabulary);
  const parts = new RegExp([...[...phrases.keys()].map(literal), QUOTED, SERIES].join("|"), "g");
  // One pass, so that a title that looks like an id is not replaced in its turn.
  return plain(text).replace(parts, (part) => {
    const isId = series.includes(part) || part.startsWith(`${MQTT_NODE}/`);
    return phrases.get(part) ?? (isId ? vocabulary.titles.series(part) : part);
  });
}

/** The form's words for each switching, by the node's. The node knows only the switches that are recorded. */
function switchPhrases({ titles, switches }: Vocabulary): Map<string, string> {
  const phrases = new Map<string, string>();
  for (const target of switches) {
    const name = switchWords(target, switches, titles);
    for (const position of POSITIONS) {
      const words = `switch ${name} ${position}`;
      phrases.set(`switch ${target.series} ${position}`, words);
      phrases.set(`send "${target[position]}" to "${target.topic}"`, words);
    }
  }
  return phrases;
}

/** A pattern that matches only `text`. */
function literal(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}
