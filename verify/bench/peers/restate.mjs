// The counter in Restate: a virtual object for each name. Its argument is the port to listen on.

import { createServer } from "node:http2";
import { createEndpointHandler, object } from "@restatedev/restate-sdk";

const counter = object({
  name: "counter",
  handlers: {
    async increment(context) {
      const value = ((await context.get("value")) ?? 0) + 1;
      context.set("value", value);
      return value;
    },
  },
});

// The SDK's own `serve` would listen on all addresses.
const server = createServer(createEndpointHandler({ services: [counter] }));
server.listen(Number(process.argv[2]), "127.0.0.1");
