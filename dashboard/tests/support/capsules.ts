// A real node with capsules and policies, and a browser for its page.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Browser, Page } from "playwright-core";
import { addressOf } from "../../src/capsules/path.ts";
import { picture } from "../made-up/picture.ts";
import { launch, type Size, visitor } from "./browser.ts";
import { Machine, REPOSITORY } from "./node.ts";
import { openIn, type Paged } from "./world.ts";

/** A name with markup, with the characters that mean something in an address, and with a mark that turns a line. */
export const ODD = `<img src=x onerror="hacked=1"> é +%2F?after=#&token=x\u202e`;
export const ODD_SHOWN = ODD.replace("\u202e", "\\u202e");

export function moduleOf(transform: string): string {
  return join(REPOSITORY, "target/transforms", `${transform}.wasm`);
}

export class Shelf {
  readonly node = new Machine(["--set", "node.labels={name='kitchen'}"]);
  private browser: Browser | null = null;

  async begin(): Promise<void> {
    this.browser = await launch();
    await this.node.up();
    await this.furnish();
  }

  protected async furnish(): Promise<void> {
    await this.setPolicy("/photos", "resize", { args: { width: "64" } });
    await this.put("/photos/board.png", picture());
    await this.put(`/${ODD}/${ODD}`, ODD);
  }

  async end(): Promise<void> {
    await this.browser?.close();
    await this.node.remove();
  }

  /** Opens a page that closes with the test. */
  async open(
    test: TestContext,
    hash: string,
    size: Size = "desktop",
    at: Paged = this.node,
  ): Promise<Page> {
    assert.ok(this.browser, "the browser has started");
    const context = await visitor(this.browser, size, {
      hasTouch: size === "phone",
      locale: "en-GB",
    });
    test.after(() => context.close());
    return openIn(context, at, hash);
  }

  async put(path: string, bytes: string | Buffer, parameters = {}): Promise<void> {
    await this.node.fetch(addressOf(path, parameters), { method: "PUT", body: Buffer.from(bytes) });
  }

  async get(path: string): Promise<Buffer> {
    return Buffer.from(await (await this.node.fetch(addressOf(path, {}))).arrayBuffer());
  }

  async pathsIn(prefix: string): Promise<string[]> {
    const list = await this.node.call("query:capsule.list.v1", { prefix });
    return (list as { capsules: { path: string }[] }).capsules.map(({ path }) => path);
  }

  /** Sets a policy with one of the transforms that `cargo xtask guests` built. */
  async setPolicy(prefix: string, name: string, fields = {}): Promise<void> {
    await this.put("/.althing/images", readFileSync(moduleOf(name)), { upload: name });
    const image = `file://${name}.wasm`;
    const policy = { transform: [{ name, image, ...fields }] };
    await this.node.call("action:policy.set.v1", { prefix, policy, uploads: { [image]: name } });
  }
}

/** Changes numbers in the node's answers, for states that would take minutes to bring about. */
export async function pretend(page: Page, numbers: Record<string, number>): Promise<void> {
  await page.route("**/v1/call", async (route) => {
    // The page may close while it asks.
    const text = await route
      .fetch()
      .then((response) => response.text())
      .catch(() => "null");
    await route.fulfill({ json: JSON.parse(text, (name, value) => numbers[name] ?? value) });
  });
}

export function press(page: Page, name: string): Promise<void> {
  return page.getByRole("button", { name, exact: true }).click();
}

export function goTo(page: Page, hash: string): Promise<void> {
  return page.evaluate((to) => location.assign(to), hash);
}

/** Presses `button`, and chooses files with these names and contents. */
export async function choose(page: Page, files: [string, string | Buffer][], button = "Add files") {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), press(page, button)]);
  await chooser.setFiles(
    files.map(([name, bytes]) => ({ name, mimeType: "", buffer: Buffer.from(bytes) })),
  );
  return chooser.element();
}
