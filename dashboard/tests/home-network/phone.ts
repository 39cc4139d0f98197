// The device of a person at home: a resolver, and a browser that checks certificates as any other does.

import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Browser, BrowserContext } from "playwright-core";
import { find, launch, SIZES } from "../support/browser.ts";
import type { Host } from "./host.ts";
import { eventually, PATIENCE_MS } from "./program.ts";

export class Phone {
  private nextAddress = 101;

  constructor(readonly host: Host) {}

  /** Starts a browser that has `certificate` installed as an authority. */
  async browser(name: string, certificate: string): Promise<Browser> {
    const home = join(this.host.home, name);
    const store = join(home, ".pki/nssdb");
    mkdirSync(store, { recursive: true });
    const file = this.host.file(`${name}/althing.crt`, certificate);
    await this.host.script(
      `certutil -d sql:${store} -N --empty-password`,
      `certutil -d sql:${store} -A -t C,, -n althing -i ${file}`,
    );
    const variables = Object.entries({ ...this.host.environment, HOME: home });
    const settings = variables.map(([key, value]) => `${key}=${value}`);
    const words = this.host.place("env", "-i", ...settings, find()).flat();
    const script = `#!/bin/sh\nexec ${words.map((word) => `'${word}'`).join(" ")} "$@"\n`;
    return launch(this.host.file(`${name}/browser`, script, 0o755));
  }

  async resolve(name: string): Promise<string> {
    const [address = ""] = (await this.host.run("getent", "ahostsv4", name)).split(" ");
    return address;
  }

  /** Waits until `name` leads to one of `addresses`. */
  async resolvesTo(name: string, ...addresses: string[]): Promise<void> {
    await eventually(async () => {
      const address = await this.resolve(name);
      assert.ok(addresses.includes(address), `${name} leads to ${address}, not to ${addresses}`);
    });
  }

  /** A browser then drops its connections and forgets all names, as when a phone rejoins the Wi-Fi. */
  async changeAddresses(): Promise<void> {
    await this.host.script(`ip address add 192.168.77.${this.nextAddress++}/24 dev eth0`);
  }

  /** Makes its Wi-Fi slow, with the long queue of a cheap router. */
  async throttle(rate: string): Promise<void> {
    await this.host.script(
      `tc qdisc replace dev eth0 root tbf rate ${rate} burst 16k latency 500ms`,
    );
  }

  async unthrottle(): Promise<void> {
    await this.host.script("tc qdisc replace dev eth0 root pfifo");
  }
}

/** A profile that has seen no page and no name yet. It closes with the test. */
export async function freshProfile(test: TestContext, browser: Browser): Promise<BrowserContext> {
  const profile = await browser.newContext({ viewport: SIZES.phone, hasTouch: true });
  profile.setDefaultTimeout(PATIENCE_MS);
  test.after(() => profile.close());
  return profile;
}
