import assert from "node:assert/strict";
import { test } from "node:test";
import { targetOf } from "../builder/targets.js";
import { Extension, escapeHtml, Response } from "../src/extension/index.js";
import { MockHost } from "../src/extension/testing/index.js";

function send(handler, options, target = "/", host = new MockHost()) {
  class App extends Extension {
    onRequest = handler;
  }
  return host.request(App, "POST", target, options);
}

/** Returns the part of the request that `pick` selects. */
function seen(pick, options, target) {
  return send((request) => Response.json(pick(request)), options, target).json();
}

test("queries and forms are parsed as browsers parse them", () => {
  for (const body of ["", "a=1&a=2&&b&=c", "a=x+y%2B=?", "%C3%A4=%zz%u0041%", "__proto__=ä"]) {
    const expected = [...new URLSearchParams(body)];
    const both = (request) => [[...request.query.entries()], [...request.form().entries()]];
    assert.deepEqual(seen(both, { body }, `/?${body}`), [expected, expected]);
  }
});

test("a query that is not UTF-8 is mended", () => {
  assert.equal(seen(({ query }) => query.get("a"), {}, "/?a=%ff"), "\ufffd");
});

test("a byte order mark is not part of the body's text", () => {
  assert.deepEqual(seen((request) => request.json(), { body: "\ufeff[1]" }), [1]);
});

test("no status or header of a response is dropped in silence", () => {
  assert.throws(() => Response.json({}, 404), /write { status: 404 }/);
  const headers = [["Set-Cookie", "a=1"], ["set-cookie", "b=2"], ["Content-Type", "text/csv"]];
  const expected = { "set-cookie": ["a=1", "b=2"], "content-type": "text/csv" };
  assert.deepEqual(Response.html("", { headers }).headers, expected);
  assert.deepEqual(new Response("", { headers: new Map([["A", "b"]]) }).headers.a, "b");
});

test("a response names a stored file", () => {
  assert.deepEqual(Response.file("/ä 1%").headers, { "althing-file": "/%C3%A4%201%25" });
});

test("the path is decoded, and header names ignore case", () => {
  const pick = ({ path, headers }) => [path, headers.getAll("x-TAG"), headers.get("other")];
  const options = { headers: { "X-Tag": ["a", "b"] } };
  assert.deepEqual(seen(pick, options, "/a+b%20c?d"), ["/a+b c", ["a", "b"], null]);
});

test("the sender is either a visitor or a webhook", () => {
  const sender = ({ visitor, hook }) => [visitor, hook];
  assert.deepEqual(seen(sender, { visitor: "Zoë+%41" }), ["Zoë+%41", null]);
  const headers = { "Althing-Visitor": "ann" };
  assert.deepEqual(seen(sender, { hook: "Tür", headers }), [null, "Tür"]);
});

test("a malformed body answers 400", () => {
  for (const [reader, options] of [
    ["text", { body: new Uint8Array([0xff]) }],
    ["json", { body: "{" }],
    ["form", { body: "text=K%FCche" }],
    ["form", { headers: { "content-type": "multipart/form-data; boundary=x" } }],
  ]) {
    assert.equal(send((request) => request[reader](), options).status, 400, reader);
  }
});

test("each request gets a fresh instance with settings, and no init", () => {
  class App extends Extension {
    count = 0;
    init() {
      this.count = 10;
    }
    onRequest() {
      this.count += 1;
      return Response.text(`${this.count} ${this.client.config.settings.unit}`);
    }
  }
  const host = new MockHost({ settings: { unit: "visit" } });
  host.request(App, "GET", "/");
  assert.equal(host.request(App, "GET", "/").text(), "1 visit");
});

test("no result answers 404, and a wrong result throws", () => {
  assert.equal(send(() => {}).status, 404);
  assert.throws(() => send(() => "text"), /must return a Response/);
  assert.throws(() => send(async () => Response.text("")), /cannot wait/);
  assert.throws(() => new Response("", { status: 70_000 }), RangeError);
  assert.throws(() => new Response({}), TypeError);
});

test("text stays text in responses", () => {
  assert.match(new Response("<b>").headers["content-type"], /^text\/plain/);
  assert.equal(escapeHtml(`<&"'>`), "&#60;&#38;&#34;&#39;&#62;");
  assert.equal(Response.redirect("/ä%20?\r\n").headers.location, "/%C3%A4%20?%0D%0A");
});

test("the mock enforces the limits on bodies", () => {
  const host = new MockHost({ limits: { payload_bytes_max: 4, reply_bytes_max: 3 } });
  const echo = (body) => send((request) => new Response(request.body), { body }, "/", host);
  assert.equal(echo("123").text(), "123");
  assert.throws(() => echo("1234"), /reply_bytes_max/);
  assert.throws(() => echo("12345"), /payload_bytes_max/);
});

test("only a project with [http] gets the world app", () => {
  assert.equal(targetOf({ kind: "extension", servesHttp: true }).world, "app");
  assert.equal(targetOf({ kind: "extension", servesHttp: false }).world, "extension");
});
