// The tutorial's shopping list in a house of three machines, and the people who use it.

import { execFile } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import type { Browser, Page } from "playwright-core";
import { press } from "../support/capsules.ts";
import { binary, REPOSITORY } from "../support/node.ts";
import { type House, PAGE } from "./house.ts";
import { freshProfile } from "./phone.ts";

export const SHOPPING = "https://shopping-home.local:3000";
/** Its spare host at any member. */
export const SPARE = /^https:\/\/shopping-\d+--home\.local:3000\//;
/** A second app. It has the same component, so it needs no second compilation. */
export const NEIGHBOUR = "https://neighbour-home.local:3000";

const NEIGHBOUR_MANIFEST = `name = "neighbour"
version = "0.1.0"

[http]
visitors = ["role:household"]
hooks = ["/items"]
files = "public"

[[grants]]
operations = ["query:kv.list.v1"]
path = "/shopping"
reason = "To show the list."
`;

/** Builds a tutorial's project outside the hosts' network, because the first build downloads its tools. */
export async function build(
  project: string,
  kind = "extension",
  name = "shopping",
): Promise<string> {
  const env = {
    ...process.env,
    ALTHING_TOOLS: join(REPOSITORY, "target/tools"),
    ALTHING_CACHE: join(REPOSITORY, "target"),
  };
  const althing = (...args: string[]) => promisify(execFile)(binary(), args, { env });
  await althing("new", kind, name, "--lang", "js", "--dir", project);
  cpSync(join(REPOSITORY, "docs/examples", name), project, { recursive: true });
  return JSON.parse((await althing("build", project, "--json")).stdout).component;
}

/** Opens the home page with `token`, in a profile of its own. */
export async function openHome(t: TestContext, browser: Browser, token: string): Promise<Page> {
  const page = await (await freshProfile(t, browser)).newPage();
  await page.goto(`${PAGE}/#token=${token}`);
  await page.getByRole("heading", { name: "Machines" }).waitFor();
  await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
  return page;
}

export class Shop {
  private constructor(
    private readonly house: House,
    readonly browser: Browser,
  ) {}

  static async install(house: House): Promise<Shop> {
    const { host, node } = house.first;
    const component = await build(join(host.home, "shopping"));
    const install = ["extension", "install", component, "--grant", "all", "--yes"];
    await node.run(...install);
    await node.run(...install, "--manifest", host.file("neighbour.toml", NEIGHBOUR_MANIFEST));
    const addresses = house.members.map(({ address }) => address);
    for (const app of [SHOPPING, NEIGHBOUR]) {
      await house.phone.resolvesTo(new URL(app).hostname, ...addresses);
    }
    return new Shop(house, await house.phone.browser("trusting", await house.authority()));
  }

  async newToken(name: string, role = "household"): Promise<string> {
    const { node } = this.house.first;
    return (await node.run<{ token: string }>("token", "new", name, "--role", role)).token;
  }

  /** Opens the home page for a new person, in a profile of their own. */
  async signIn(t: TestContext, name: string, role?: string): Promise<Page> {
    return openHome(t, this.browser, await this.newToken(name, role));
  }

  /** A new person taps the tile of the list. */
  async openList(t: TestContext, name: string): Promise<Page> {
    const page = await this.signIn(t, name);
    await page.getByRole("link", { name: "Shopping list" }).tap();
    await page.getByText(`Signed in as ${name}`).waitFor();
    return page;
  }
}

/** Adds an item, and waits until the node has acknowledged it. */
export async function addItem(page: Page, name: string): Promise<void> {
  await page.getByLabel("Item", { exact: true }).fill(name);
  await press(page, "Add");
  await page.getByLabel("To buy").getByText(name).waitFor();
}
