// A real node for the extension `receipts`. It has no model for text recognition.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import type { Extension } from "../../src/extensions.ts";
import { bill } from "../made-up/receipt.ts";
import { Shelf } from "./capsules.ts";
import { checkAccess, checkWidth } from "./checks.ts";
import { type Machine, REPOSITORY } from "./node.ts";
import type { Paged } from "./world.ts";

const COMPONENT = join(REPOSITORY, "target/extensions/receipts.wasm");
const MANIFEST = join(REPOSITORY, "packages/extensions/receipts/althing.toml");

export async function installReceipts(node: Machine): Promise<void> {
  await node.run("extension", "install", COMPONENT, "--manifest", MANIFEST, "--grant", "all");
}

export class Office extends Shelf {
  protected override furnish(): Promise<void> {
    return this.put("/receipts/early.pdf", bill("Corner Bakery", "2025-01-20", "0.10 EUR"));
  }

  install(): Promise<void> {
    return installReceipts(this.node);
  }

  /** Installs a version that also asks to read `paths`, and gives no answer. */
  async stage(reason: string, ...paths: string[]): Promise<void> {
    const manifest = join(this.node.data, "../althing.toml");
    const requests = paths.map(
      (path) =>
        `\n[[grants]]\noperations = ["query:kv.get.v1"]\npath = "${path}"\nreason = ${JSON.stringify(reason)}`,
    );
    writeFileSync(manifest, readFileSync(MANIFEST, "utf8") + requests.join(""));
    await assert.rejects(
      this.node.run("extension", "install", COMPONENT, "--manifest", manifest),
      /grant/,
    );
  }

  async extension(): Promise<Extension> {
    const list = await this.node.call("query:extension.list.v1", {});
    return (list as { extensions: [Extension] }).extensions[0];
  }

  async correct(entry: string, fields: object): Promise<void> {
    await this.node.call("action:vdfs.update_metadata.v1", {
      entry,
      namespace: "receipts_correction",
      fields,
    });
  }

  async guest(name: string, ...grants: string[]): Promise<Paged> {
    const { token } = await this.node.run<{ token: string }>("token", "new", name, ...grants);
    return { page: async () => `${this.node.address}/#token=${token}` };
  }
}

/** Waits for `words` in the part of the page that has the name `part`. */
export function shows(page: Page, part: string, words: string | RegExp): Promise<void> {
  return page.getByLabel(part, { exact: true }).filter({ hasText: words }).waitFor();
}

export async function checkPage(page: Page): Promise<void> {
  await checkWidth(page, page.url());
  await checkAccess(page, page.url());
}
