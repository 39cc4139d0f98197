// The machines and the browser of some pictures.

import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { visitor } from "../support/browser.ts";
import { Mosquitto } from "../support/mosquitto.ts";
import { Machine } from "../support/node.ts";
import { openIn, type Paged } from "../support/world.ts";

const LOCALE = "en-GB";
/** A first start compiles the plugins and apps. */
export const LONG = { timeout: 300_000 };

export class Scene {
  private readonly machines: Machine[] = [];
  private readonly cleanups: (() => void)[] = [];

  constructor(
    readonly browser: Browser,
    private readonly folder: string,
  ) {}

  /** A machine that has not started yet. `end` removes it. */
  machine(name: string, ...flags: string[]): Machine {
    const machine = new Machine(["--set", `node.labels={name="${name}"}`, ...flags]);
    this.machines.push(machine);
    return machine;
  }

  async broker(): Promise<Mosquitto> {
    const broker = new Mosquitto();
    this.cleanups.push(() => broker.end());
    await broker.begin();
    return broker;
  }

  /** A folder on another file system than the machines' data. */
  otherDisk(): string {
    const folder = mkdtempSync("/dev/shm/althing-backup-");
    this.cleanups.push(() => rmSync(folder, { recursive: true, force: true }));
    return `${folder}/`;
  }

  async desktop(node: Paged, width: number, height: number, hash = "#/"): Promise<Page> {
    const look = { viewport: { width, height }, locale: LOCALE };
    return openIn(await visitor(this.browser, "desktop", look), node, hash);
  }

  async phone(node: Paged): Promise<Page> {
    const look = { hasTouch: true, isMobile: true, locale: LOCALE };
    return openIn(await visitor(this.browser, "phone", look), node);
  }

  async save(page: Page, name: string): Promise<void> {
    await page.waitForFunction(() => [...document.images].every((image) => image.complete));
    await page.screenshot({ path: join(this.folder, name), animations: "disabled" });
  }

  async end(): Promise<void> {
    await this.browser.close();
    await Promise.all(this.machines.map((machine) => machine.remove()));
    for (const cleanup of this.cleanups) cleanup();
  }
}
