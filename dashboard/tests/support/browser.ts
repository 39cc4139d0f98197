// The browser of this system, with pages that may ask nobody but their node.

import { existsSync, readFileSync } from "node:fs";
import { delimiter, extname, join } from "node:path";
import { afterEach, type TestContext } from "node:test";
import { type Browser, type BrowserContext, chromium, type Page } from "playwright-core";

/** A browser would otherwise look for news at its maker. */
const QUIET = [
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-quic",
  "--disable-sync",
  "--no-first-run",
];

export const SIZES = {
  phone: { width: 360, height: 740 },
  desktop: { width: 1280, height: 860 },
};

export type Size = keyof typeof SIZES;

/** Starts the browser, or `program` in its place, which runs it elsewhere. */
export function launch(program = find()): Promise<Browser> {
  return chromium.launch({
    executablePath: program,
    args: QUIET,
    // Chromium refuses to start as root with its sandbox.
    chromiumSandbox: process.getuid?.() !== 0,
  });
}

export function find(): string {
  if (process.env.CHROMIUM) return process.env.CHROMIUM;
  const dirs = (process.env.PATH ?? "").split(delimiter);
  const found = dirs.map((dir) => join(dir, "chromium")).find((path) => existsSync(path));
  if (!found) throw new Error("chromium is not on the PATH: install it, or name it in CHROMIUM");
  return found;
}

/** Requests that went elsewhere, and what the pages complained about. */
export const complaints: string[] = [];

const windows = new Set<BrowserContext>();

/** A timeout names only what was missing. What stood in its place usually names the cause. */
async function tellWhatPagesShow(test: TestContext): Promise<void> {
  if (test.passed) return;
  for (const page of [...windows].flatMap((context) => context.pages())) {
    const text = await page.locator("body").innerText({ timeout: 2_000 }).catch(String);
    const shown = text.replace(/\s+/g, " ").slice(0, 2_000);
    test.diagnostic(`${new URL(page.url()).hash} shows: ${shown}`);
  }
}

// The scripts that take pictures use this file too, and are no tests.
if (process.env.NODE_TEST_CONTEXT) afterEach((test) => tellWhatPagesShow(test as TestContext));

/** A window of its own, as of another person, that may ask `host` only. */
export async function visitor(
  browser: Browser,
  size: Size,
  options: Parameters<Browser["newContext"]>[0] = {},
  host = "127.0.0.1",
): Promise<BrowserContext> {
  const context = await browser.newContext({ viewport: SIZES[size], ...options });
  windows.add(context);
  context.on("close", () => windows.delete(context));
  context.setDefaultTimeout(30_000);
  context.on("request", (request) => {
    const { hostname } = new URL(request.url().replace(/^blob:/, ""));
    if (hostname !== host) complaints.push(`asked ${request.url()}`);
  });
  context.on("weberror", (error) => complaints.push(String(error.error())));
  context.on("console", (message) => {
    // That another page cannot frame ours, and that a plugin's page can do nothing, is what tests want.
    const isOfPlugin = message.location().url.includes("/plugin-pages/");
    const isWanted = isOfPlugin || message.text().includes("frame-ancestors");
    const isWrong = /content security policy|status of 404/i.test(message.text());
    if (isWrong && !isWanted) complaints.push(message.text());
  });
  if (process.env.ALTHING_PAGE) await replacePage(context, process.env.ALTHING_PAGE);
  return context;
}

export const KINDS: Record<string, string> = {
  ".css": "text/css",
  ".html": "text/html",
  ".js": "text/javascript",
  ".svg": "image/svg+xml",
};

/** Shows the files in `dir` under the policy of the node: a page is tried without building a binary. */
async function replacePage(context: BrowserContext, dir: string): Promise<void> {
  await context.route(/:\d+\/(assets\/.*)?(#.*)?$/, async (route) => {
    const { pathname, origin } = new URL(route.request().url());
    const file = join(dir, pathname === "/" ? "index.html" : pathname);
    if (!existsSync(file)) return route.continue();
    // The test may have killed the node, or closed the page.
    const page = await route.fetch({ url: `${origin}/` }).catch(() => null);
    if (page === null) return route.abort();
    const policy = page.headers()["content-security-policy"];
    // Other servers of the tests keep their own pages.
    if (policy === undefined) return route.fulfill({ response: page });
    const headers = {
      "content-security-policy": policy,
      "content-type": KINDS[extname(file)] ?? "",
    };
    return route.fulfill({ headers, body: readFileSync(file) });
  });
}

/** The words of the page, as a person sees them. */
export function textOf(page: Page): Promise<string> {
  return page.locator("body").innerText();
}

/** Runs in the page, waits for the first paint that shows something, and gives its time. */
export function firstPaint(): Promise<number> {
  return new Promise((resolve) => {
    new PerformanceObserver((paints) => {
      const [paint] = paints.getEntriesByName("first-contentful-paint");
      if (paint) resolve(paint.startTime);
    }).observe({ type: "paint", buffered: true });
  });
}
