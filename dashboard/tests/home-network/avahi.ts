// Debian's Avahi on a host of the test. `cargo xtask test --slow` unpacks it, and installs nothing of it.

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { REPOSITORY } from "../support/node.ts";
import type { Host } from "./host.ts";
import type { Program } from "./program.ts";

const UNPACKED = join(REPOSITORY, "target/tools/avahi");

/** Starts the daemon. From then on, the host's programs resolve `.local` as those of a desktop do. */
export async function startAvahi(host: Host): Promise<Program> {
  const daemon = join(UNPACKED, "usr/sbin/avahi-daemon");
  if (!existsSync(daemon)) throw new Error(`${daemon} is missing: cargo xtask test servers`);
  host.environment.LD_LIBRARY_PATH = libraryFolders().join(":");
  // The daemon wants its user, even if it stays root.
  await host.override("/etc/passwd", "root:x:0:0::/root:/bin/sh\navahi:x:0:0::/:/bin/false\n");
  await host.override("/etc/group", "root:x:0:\navahi:x:0:\n");
  await host.override("/etc/nsswitch.conf", "hosts: files mdns4_minimal [NOTFOUND=return] dns\n");
  await host.override("/etc/resolv.conf", "nameserver 127.0.0.1\n");
  await host.run("mount", "-t", "tmpfs", "none", "/run");
  const settings = host.file("avahi.conf", "[server]\nenable-dbus=no\nuse-ipv6=no\n");
  const flags = ["--no-drop-root", "--no-chroot", "--no-rlimits"];
  const avahi = host.start(daemon, "--file", settings, ...flags);
  await avahi.prints("Server startup complete");
  return avahi;
}

/** Their names depend on the processor. */
function libraryFolders(): string[] {
  return ["lib", "usr/lib"]
    .map((folder) => join(UNPACKED, folder))
    .filter(existsSync)
    .flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
    .filter((folder) => folder.includes("-linux-"));
}
