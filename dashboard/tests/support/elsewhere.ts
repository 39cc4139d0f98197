// Another machine of the network: a namespace with a cable to this one. That takes root.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { find } from "./browser.ts";

/** A run that was killed leaves its cable behind, and that cable would take the packets of its network. */
function freeNetwork(): string {
  const taken = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  const networks = Array.from({ length: 256 }, (_, number) => `10.62.${number}.`);
  const free = networks.find((it) => !taken.some(({ address }) => address.startsWith(it)));
  if (free === undefined) throw new Error("all of 10.62.0.0/16 is taken; see `ip netns`");
  return free;
}

export class Elsewhere {
  private readonly network = freeNetwork();
  /** The address of this machine for the other one. */
  readonly address = `${this.network}1`;
  private readonly name = `ph${process.pid}`;
  private readonly home = mkdtempSync(join(tmpdir(), "althing-phone-"));

  /** Why there is none, or null. */
  begin(): string | null {
    const { name } = this;
    try {
      ip(`netns add ${name}`);
      ip(`link add ${name}v type veth peer name eth0 netns ${name}`);
      ip(`address add ${this.address}/24 dev ${name}v`);
      ip(`link set ${name}v up`);
      ip(`-n ${name} address add ${this.network}2/24 dev eth0`);
      ip(`-n ${name} link set eth0 up`);
      ip(`-n ${name} link set lo up`);
      return null;
    } catch (error) {
      return `a second machine takes root and \`ip netns\`: ${error}`;
    }
  }

  /** A program that runs the browser there. */
  browser(): string {
    const program = join(this.home, "browser");
    const line = `exec ip netns exec ${this.name} ${find()} "$@"`;
    writeFileSync(program, `#!/bin/sh\n${line}\n`, { mode: 0o755 });
    return program;
  }

  /** Runs a command there; what it prints. */
  run(program: string, ...args: string[]): string {
    const inside = ["netns", "exec", this.name, program, ...args];
    return execFileSync("ip", inside, { encoding: "utf8" });
  }

  /** A file of the other machine. */
  file(name: string, text: string): string {
    const path = join(this.home, name);
    writeFileSync(path, text);
    return path;
  }

  end(): void {
    for (const command of [`link delete ${this.name}v`, `netns delete ${this.name}`]) {
      try {
        ip(command);
      } catch {
        // It was not made.
      }
    }
    rmSync(this.home, { recursive: true });
  }
}

function ip(command: string): void {
  execFileSync("ip", command.split(" "), { stdio: ["ignore", "ignore", "pipe"] });
}
