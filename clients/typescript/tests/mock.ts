// A server that answers with what a test tells it.

import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";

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

/** Gives an answer to each request, in order, and hangs up after it. */
export async function serving(
  answers: Answer[],
  tls?: { cert: Buffer; key: Buffer },
): Promise<Mock> {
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
