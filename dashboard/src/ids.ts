// The ids that the page derives from the names that people type.

/** The role that names a token has 64 letters at most. A number may follow the id. */
const ID_LETTERS_MAX = 48;

/** `Lüfter Keller` as `lufter-keller`. Empty if `typed` has no Latin letter. */
export function idOf(typed: string): string {
  const bare = typed.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase().replaceAll("ß", "ss");
  const joined = bare.replace(/[^a-z0-9]+/g, "-").replace(/^[^a-z]+/, "");
  return joined.slice(0, ID_LETTERS_MAX).replace(/-$/, "");
}

/** `wish`, with a number if it is taken. */
export function freeId(wish: string, taken: string[]): string {
  let free = wish;
  for (let n = 2; taken.includes(free); n += 1) free = `${wish}-${n}`;
  return free;
}
