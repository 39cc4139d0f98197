// A server that answers with what a test tells it.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";

export interface Answer {
  body: string;
  status?: number;
  /** Hangs up after `body`, before the answer has ended. */
  breaksOff?: boolean;
  headers?: Record<string, string>;
}

export interface Mock extends AsyncDisposable {
  url: string;
  seen: { path: string | undefined; lastId: string | string[] | undefined }[];
}

export interface Certified {
  cert: Buffer;
  key: Buffer;
}

/** A folder that lasts as long as the test. */
export function folderOf(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "althing-"));
  context.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** A new certificate for this machine: its file, and what a server needs to show it. */
export function certified(folder: string, name = "node"): Certified & { caFile: string } {
  const [caFile, key] = [join(folder, `${name}.pem`), join(folder, `${name}.key`)];
  const command =
    `req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=${name} ` +
    `-addext subjectAltName=IP:127.0.0.1,DNS:localhost -keyout ${key} -out ${caFile}`;
  execFileSync("openssl", command.split(" "), { stdio: "ignore" });
  return { caFile, cert: readFileSync(caFile), key: readFileSync(key) };
}

/** Gives an answer to each request, in order, and hangs up after it. */
export async function serving(answers: Answer[], tls?: Certified): Promise<Mock> {
  const seen: Mock["seen"] = [];
  const answer: RequestListener = (request, response) => {
    seen.push({ path: request.url, lastId: request.headers["last-event-id"] });
    const next: Answer = answers[seen.length - 1] ?? { body: "", status: 500 };
    const { body, status = 200, breaksOff, headers } = next;
    response.writeHead(status, { "althing-index": "41", connection: "close", ...headers });
    if (breaksOff) response.write(body, () => response.destroy());
    else response.end(body);
  };
  const server: Server = tls ? createSecureServer(tls, answer) : createServer(answer);
  // The answer to an upload comes without a request for its body.
  server.on("checkContinue", answer);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as AddressInfo;
  return {
    url: `${tls ? "https" : "http"}://127.0.0.1:${port}`,
    seen,
    async [Symbol.asyncDispose]() {
      server.closeAllConnections();
      await new Promise((resolve) => server.close(resolve));
    },
  };
}
