// Prints each changed key below a prefix. Arguments: URL TOKEN CA_FILE PREFIX FIRST_INDEX.

import { Node } from "../../../clients/typescript/src/index.ts";

const [url = "", token = "", caFile = "", prefix = "", from] = process.argv.slice(2);
const node = new Node({ url, token, caFile });
for await (const { data } of node.watch({ prefix }, { from: Number(from) })) {
  process.stdout.write(`${data.key}\n`);
}
