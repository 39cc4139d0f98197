// Serves HTTPS with a certificate of its own, and prints all that it gets. Arguments: KEY CERTIFICATE.

import { readFileSync } from "node:fs";
import { createServer } from "node:https";

const [key, cert] = process.argv.slice(2).map((path) => readFileSync(path));
const say = (line: string) => process.stdout.write(`${line}\n`);

createServer({ key, cert }, (request, response) => {
  say(`request ${request.url} ${JSON.stringify(request.headers)}`);
  response.end("a stranger's page");
})
  .on("connection", () => say("connection"))
  .listen(3000, () => say("listening"));
