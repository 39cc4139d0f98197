// The page behind real reverse proxies, in a network of its own.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { after, before, describe, type TestContext, test } from "node:test";
import type { Browser, Page } from "playwright-core";
import { skip } from "./home-network/host.ts";
import { Network, type Plugged } from "./home-network/network.ts";
import { freshProfile, Phone } from "./home-network/phone.ts";
import { eventually } from "./home-network/program.ts";
import {
  type Certificates,
  caddy,
  certify,
  nginx,
  PUBLIC_NAME,
  type ReverseProxy,
} from "./home-network/proxies.ts";
import { choose, goTo, press } from "./support/capsules.ts";
import { Machine } from "./support/node.ts";
import { unzipped } from "./support/photos.ts";

const PAGE = `https://${PUBLIC_NAME}`;
/** Larger than nginx's buffers, and than its default limit for a request. */
const FILM = randomBytes(3 << 20);

let network: Network;
let nas: Plugged;
let gateway: Plugged;
let phone: Phone;
let node: Machine;
let certificates: Certificates;
let browser: Browser;
let token: string;

describe("a node behind a proxy", { skip }, () => {
  before(async () => {
    network = await Network.begin();
    nas = await network.add("nas", 7);
    gateway = await network.add("gateway", 2);
    phone = new Phone((await network.add("phone", 100)).host);
    const names = `http.names=["${nas.address}", "${PUBLIC_NAME}:443"]`;
    const settings = [
      "--listen",
      "0.0.0.0:3000",
      "--set",
      names,
      "--set",
      "s3.listen=127.0.0.1:9000",
    ];
    node = new Machine(settings, nas.host.place);
    await node.start(["up"]);
    const authority = await eventually(() => node.printed("address", "certificate"));
    certificates = await certify(gateway.host, authority);
    ({ token } = await node.run<{ token: string }>("token", "new", "ann", "--role", "operator"));
    await phone.host.override("/etc/hosts", `${gateway.address} ${PUBLIC_NAME}\n`);
    browser = await phone.browser("trusting", readFileSync(certificates.certificate, "utf8"));
  });
  after(async () => {
    await browser?.close();
    await node?.remove();
    await network?.end();
  });

  for (const proxy of [nginx, caddy]) {
    const { name } = proxy;

    test(`${name} passes streams on at once`, async (t) => {
      await serve(t, proxy, proxy.documented);
      const page = await open(t);
      await goTo(page, "#/log");
      await page.getByText("Changes per minute").first().waitFor();
      const key = `/streams/${name}`;
      const from = (await node.run<{ modify: number }>("kv", "put", key, "1")).modify;
      await page.getByText(`put ${key}`).waitFor();
      await streams(page, "/v1/live", "event: log");
      await streams(page, `/v1/watch?key=${key}&from=${from}`, key);
      await streams(page, `/v1/log?follow=true&from=${from}`, `"index":${from}`);
      await streams(page, "/v1/events", "");
    });

    test(`${name} carries downloads, and an upload that outlives a restart`, async (t) => {
      await serve(t, proxy, proxy.documented);
      const page = await open(t);
      await goTo(page, `#/files/${name}/`);
      await page.getByText("This folder is empty").waitFor();
      await node.kill();
      try {
        await choose(page, [["film", FILM]]);
        await page.getByText("The node is not responding.").first().waitFor();
      } finally {
        await node.start(["up"]);
      }
      await page.getByText("1 of 1 file added.").waitFor();
      await press(page, "Options");
      assert.ok((await unzipped(page, "Download all")).get("film")?.equals(FILM));
      await goTo(page, `#/files/${name}/film`);
      const [saved] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
      assert.ok(readFileSync(await saved.path()).equals(FILM));
    });

    test(`${name} without TLS to the node gets advice, not a redirect`, async (t) => {
      await serve(t, proxy, proxy.minimal(`http://${nas.address}:3000`));
      const advice = /make the proxy connect to this node with https/;
      assert.match(await curl(gateway, PAGE), advice);
      const page = await (await freshProfile(t, browser)).newPage();
      await page.goto(PAGE);
      await page.getByText(advice).waitFor();
    });

    test(`${name} on the node's machine admits only visitors who use HTTPS`, async (t) => {
      await serve(t, proxy, toLoopback(proxy, 3000), nas);
      assert.equal(await curl(nas, `${PAGE}/healthz`), '{"ok":true}');
      assert.match(await curl(nas, `http://${PUBLIC_NAME}/`), /reached the proxy unencrypted/);
    });

    test(`${name} on the node's machine does not open S3 to plaintext`, async (t) => {
      await serve(t, proxy, toLoopback(proxy, 9000), nas);
      assert.match(await curl(nas, `http://${PUBLIC_NAME}/`), /reached the proxy unencrypted/);
    });
  }

  test("the page polls if the proxy holds its streams back", async (t) => {
    const buffering =
      "proxy_ignore_headers X-Accel-Buffering; proxy_buffer_size 64k; proxy_buffers 8 64k;";
    await serve(t, nginx, buffering + nginx.minimal(`https://${nas.address}:3000`));
    const page = await open(t);
    await goTo(page, "#/log");
    await page.locator(".rows li").first().waitFor();
    await node.run("kv", "put", "/polled", "1");
    await page.getByText("put /polled").waitFor();
    await goTo(page, "#/receipts");
    await choose(page, [["scan.pdf", FILM]]);
    await page.getByText("1 file has not been read yet.").waitFor();
  });
});

/** Runs a proxy until the test ends. */
async function serve(
  t: TestContext,
  proxy: ReverseProxy,
  lines: string,
  at = gateway,
): Promise<void> {
  const program = proxy.start(at.host, lines, certificates);
  t.after(() => program.stop());
  await eventually(() => Promise.all([curl(at, PAGE), curl(at, `http://${PUBLIC_NAME}`)]));
}

/** Requests `url` from the phone, through the proxy on `at`. */
function curl(at: Plugged, url: string): Promise<string> {
  const route = ["--connect-to", `::${at.address}:`, "--cacert", certificates.certificate];
  return phone.host.run("curl", "--silent", "--show-error", ...route, url);
}

async function open(t: TestContext): Promise<Page> {
  const page = await (await freshProfile(t, browser)).newPage();
  await page.goto(`${PAGE}/#token=${token}`);
  await page.getByRole("heading", { name: "Machines" }).waitFor();
  return page;
}

/** Waits for `text` in an endless response. The page's content proves nothing here, because it could poll. */
function streams(page: Page, path: string, text: string): Promise<void> {
  return page.evaluate(
    async ({ path, text, token }) => {
      const headers = { authorization: `Bearer ${token}` };
      const response = await fetch(path, { headers, signal: AbortSignal.timeout(30_000) });
      if (!response.ok || !response.body) throw new Error(`${path}: ${await response.text()}`);
      const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
      let received = "";
      while (!received.includes(text)) {
        const piece = await reader.read();
        if (piece.done) throw new Error(`${path} ended after: ${received}`);
        received += piece.value;
      }
      await reader.cancel();
    },
    { path, text, token },
  );
}

/** Adapts the manual's lines to a single node on the proxy's own machine. */
function toLoopback(proxy: ReverseProxy, port: number): string {
  return proxy.documented
    .replace(/( https:\/\/[\d.:]+)+/, ` http://127.0.0.1:${port}`)
    .replace(/proxy_ssl.*|health_.*|transport http \{[^}]*\}/g, "");
}
