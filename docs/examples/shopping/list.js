export const LIST = "/shopping/";

/**
 * Reads the whole list, oldest item first.
 * @param {import("althing/extension").Client} client
 */
export function readItems(client) {
  let page = client.call("query:kv.list.v1", { prefix: LIST });
  const stored = [...page.items];
  while (page.more) {
    page = client.call("query:kv.list.v1", { prefix: LIST, after: stored.at(-1)?.key });
    stored.push(...page.items);
  }
  stored.sort((a, b) => a.create - b.create);
  return stored.map(({ key, value }) => parseItem(key?.slice(LIST.length) ?? "", value ?? ""));
}

/** @type {(id: string, value: string) => { id: string, name: string, by?: string }} */
function parseItem(id, value) {
  try {
    const { name, by } = JSON.parse(value);
    if (typeof name === "string") return { id, name, by };
  } catch {
    // Only the screen writes JSON. Otherwise the key is the name, and the value is the amount.
  }
  return { id, name: `${id} (${value})` };
}
