// The machines and the browser of some pictures.

import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { visitor } from "../support/browser.ts";
import { Machine } from "../support/node.ts";
import { openIn, type Paged } from "../support/world.ts";

const LOCALE = "en-GB";

export class Scene {
  private readonly machines: Machine[] = [];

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

  async desktop(node: Paged, width: number, height: number, hash = "#/"): Promise<Page> {
    const look = { viewport: { width, height }, locale: LOCALE };
    return openIn(await visitor(this.browser, "desktop", look), node, hash);
  }

  async phone(node: Paged): Promise<Page> {
    const look = { hasTouch: true, isMobile: true, locale: LOCALE };
    return openIn(await visitor(this.browser, "phone", look), node);
  }

  async save(page: Page, name: string): Promise<void> {
    await page.screenshot({ path: join(this.folder, name), animations: "disabled" });
  }

  async end(): Promise<void> {
    await this.browser.close();
    await Promise.all(this.machines.map((machine) => machine.remove()));
  }
}
