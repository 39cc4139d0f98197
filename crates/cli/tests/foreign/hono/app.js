// An ordinary Hono app. It has the routes that the tests ask of every toolchain.
import { fire } from "@bytecodealliance/jco-std/wasi/0.2.12/http/adapters/hono/server";
import { Hono } from "hono";
import * as config from "wasi:config/store@0.2.0-rc.1";
import { increment } from "wasi:keyvalue/atomics@0.2.0-draft";
import { open } from "wasi:keyvalue/store@0.2.0-draft";

const app = new Hono();
app.get("/", (c) => c.html("<h1>Hello from Hono</h1>"));
app.post("/echo", async (c) => c.body(await c.req.arrayBuffer()));
app.post("/count/:key", (c) => c.text(String(increment(open(""), c.req.param("key"), 1n))));
app.get("/config", (c) => c.json(Object.fromEntries(config.getAll())));
app.get("/seen", (c) => c.json(Object.fromEntries([...c.req.raw.headers].map(([name, value]) => [name, [value]]))));
fire(app);

export { incomingHandler } from "@bytecodealliance/jco-std/wasi/0.2.12/http/adapters/hono/server";
