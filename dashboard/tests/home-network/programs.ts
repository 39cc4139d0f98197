// The programs that use the house from the phone's host: rclone, and a watch of each client.

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { REPOSITORY } from "../support/node.ts";
import type { Host } from "./host.ts";
import { NAME, PAGE } from "./house.ts";
import type { Program } from "./program.ts";

export interface S3Keys {
  access_key: string;
  secret_key: string;
}

/** The path of a compiled script beside this file. */
export function script(name: string): string {
  return fileURLToPath(new URL(`./${name}.js`, import.meta.url));
}

export class Programs {
  private readonly authority: string;

  constructor(
    private readonly host: Host,
    authority: string,
    private readonly token: string,
    private readonly keys: S3Keys,
  ) {
    this.authority = host.file("althing.crt", authority);
  }

  /** One watch in Python, and one in TypeScript. Each prints the keys that change, from the entry `from` on. */
  watches(prefix: string, from: number): Program[] {
    const args = [PAGE, this.token, this.authority, prefix, String(from)];
    const client = `PYTHONPATH=${join(REPOSITORY, "clients/python")}`;
    const python = join(REPOSITORY, "dashboard/tests/home-network/watch.py");
    return [
      this.host.start("env", client, "python3", "-B", python, ...args),
      this.host.start(process.execPath, script("watch"), ...args),
    ];
  }

  /** Starts `rclone sync` at a crawl. SIGUSR2 lets it run at full speed. */
  sync(folder: string, target: string): Program {
    const remote = [
      "[house]",
      "type = s3",
      "provider = Other",
      `endpoint = https://${NAME}:9000`,
      `access_key_id = ${this.keys.access_key}`,
      `secret_access_key = ${this.keys.secret_key}`,
    ];
    const config = this.host.file("rclone.conf", remote.join("\n"));
    return this.host.start(
      "rclone",
      ...["sync", folder, `house:${target}`, "--config", config, "--ca-cert", this.authority],
      ...["--verbose", "--transfers", "1", "--order-by", "size", "--bwlimit", "10k"],
      // By default, rclone waits five minutes for a silent machine.
      ...["--timeout", "5s", "--contimeout", "3s"],
    );
  }
}
