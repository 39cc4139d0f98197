// Stands in for a push service: `node phone.mjs HOST:PORT`. A GET returns the last notice.

import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const [host, port] = process.argv[2].split(":");
let notice = "no notice yet";

const server = createServer(async (request, response) => {
  if (request.method === "POST") notice = await text(request);
  response.end(`${notice}\n`);
});
server.listen(Number(port), host, () => console.log("waiting for notices"));
process.on("SIGTERM", () => process.exit());
