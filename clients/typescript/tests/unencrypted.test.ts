// No token crosses the network unencrypted.

import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { Node } from "../src/index.js";

test("nothing is sent to another machine", async (context) => {
  const server = createServer().listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const received = once(server, "connection").then(([socket]) => text(socket));
  // The connection is local, but looks as if it left the machine. `remoteAddress` itself cannot be mocked.
  const sockets = Socket.prototype as unknown as { _getpeername(): object };
  context.mock.method(sockets, "_getpeername", () => ({ address: "192.0.2.1" }));

  const { port } = server.address() as AddressInfo;
  const node = new Node({ url: `http://127.0.0.1:${port}`, token: "secret" });
  await assert.rejects(node.call("query:kv.get.v1", { key: "/a" }), /the token was not sent/);
  assert.equal(await received, "");
});
