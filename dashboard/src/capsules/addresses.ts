// Short-lived addresses that need no token. The browser fetches them itself, so it streams, seeks and resumes.

import { call } from "../api.ts";
import { server } from "../moving/server.ts";

/** The most paths that the node takes for one ZIP. */
export const ZIP_PATHS_MAX = 10_000;

/** For a player or a tab. The node shows only types that run no script, and sends others as attachments. */
export async function inlineAddress(path: string, raw = false): Promise<string> {
  return absolute(await call("query:download.address.v1", { path, raw, inline: true }));
}

export async function download(path: string, raw = false): Promise<void> {
  follow(absolute(await call("query:download.address.v1", { path, raw })), { download: "" });
}

/** Without `paths`, the ZIP has the whole folder. */
export async function downloadZip(folder: string, paths?: string[]): Promise<void> {
  const answer = await call("query:download.zip.v1", { folder, ...(paths && { paths }) });
  follow(absolute(answer), { download: "" });
}

export async function openInTab(path: string, raw: boolean): Promise<void> {
  follow(await inlineAddress(path, raw), { target: "_blank", rel: "noopener" });
}

function absolute({ address }: { address: string }): string {
  return server.value.origin + address;
}

function follow(href: string, attributes: Partial<HTMLAnchorElement>): void {
  Object.assign(document.createElement("a"), { href }, attributes).click();
}
