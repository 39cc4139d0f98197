// What all tests of pages share: it is started once, because a browser and four nodes take seconds.

import assert from "node:assert/strict";
import type { Browser, BrowserContext, Page } from "playwright-core";
import { launch, type Size, visitor } from "./browser.ts";
import { masthead } from "./navigation.ts";
import { Machine } from "./node.ts";

/** Markup that would tell on itself, and a mark that turns a line around. */
export const HOSTILE = `<img src=x onerror="window.hacked=1"><script>window.hacked=1</script>\u202e`;
/** The same as a person should see it. */
export const HARMLESS = HOSTILE.replace("\u202e", "\\u202e");

export const LARGEST = "18446744073709551615";

export class World {
  /** A machine alone, with programs and things that happened. */
  readonly home = new Machine(["--set", "node.labels={name='<img src=x>'}"]);
  /** Three machines that nobody has used yet. */
  readonly three = [new Machine(), new Machine(), new Machine()] as const;
  private started: Browser | null = null;

  get browser(): Browser {
    if (this.started === null) throw new Error("the browser has not started");
    return this.started;
  }

  async begin(): Promise<void> {
    this.started = await launch();
    await Promise.all([furnish(this.home), unite(this.three)]);
  }

  async end(): Promise<void> {
    await this.started?.close();
    await Promise.all([this.home, ...this.three].map((machine) => machine.remove()));
  }

  /** Opens the page of a node as `althing page` says, and then the page behind `hash`. */
  async open(machine: Machine, hash = "#/", size: Size = "desktop"): Promise<Page> {
    const context = await visitor(this.browser, size);
    return openIn(context, machine, hash);
  }
}

/** What has a page: a node, or something that answers like one. */
export interface Paged {
  /** The address that opens the page signed in. */
  page(): Promise<string>;
}

export async function openIn(context: BrowserContext, machine: Paged, hash = "#/"): Promise<Page> {
  const page = await context.newPage();
  await page.goto(await machine.page());
  await masthead(page).waitFor();
  assert.doesNotMatch(page.url(), /token/, "the token has left the address");
  if (hash !== "#/") await page.evaluate((to) => location.assign(to), hash);
  return page;
}

async function furnish(home: Machine): Promise<void> {
  await home.up();
  await Promise.all([home.deploy("counter"), home.deploy("ledger")]);
  await home.run("actor", "spawn", "bank", "ledger");
  const tell = (message: object) =>
    home.call("action:actor.request.v1", { actor: "bank", message });
  await tell({ open: { account: "alice" } });
  await tell({ issue: { to: "alice", amount: 1_000 } });
  const hostile = { open: { account: HOSTILE.slice(0, 64) } };
  await tell(hostile);
  // The second time it is refused, and the program logs that with the name.
  await home.call("action:actor.send.v1", { actor: "bank", message: hostile });
  await home.put(`/${HOSTILE}`, HOSTILE);
}

async function unite([first, ...others]: World["three"]): Promise<void> {
  await first.up();
  for (const machine of others) await machine.join(first);
}
