// Debian's mosquitto on loopback, with a password, and its own clients as devices.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";

const run = promisify(execFile);

export const LOGIN = { user: "house", password: "open sesame" };

export async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}

export class Mosquitto {
  private readonly dir = mkdtempSync(join(tmpdir(), "althing-broker-"));
  private readonly children: ChildProcess[] = [];
  port = 0;

  async begin(): Promise<void> {
    this.port = await freePort();
    const [config, passwords] = [join(this.dir, "conf"), join(this.dir, "passwords")];
    await run("mosquitto_passwd", ["-b", "-c", passwords, LOGIN.user, LOGIN.password]);
    // Started as root, the broker would become a user that cannot read the folder.
    writeFileSync(
      config,
      `user root\nlistener ${this.port} 127.0.0.1\npassword_file ${passwords}\n`,
    );
    // Debian keeps the broker in a folder that only root has on the path.
    const env = { PATH: `${process.env.PATH}:/usr/sbin` };
    const broker = spawn("mosquitto", ["-c", config], { env, stdio: ["ignore", "ignore", "pipe"] });
    this.children.push(broker);
    for await (const line of createInterface({ input: broker.stderr })) {
      if (!line.endsWith("running")) continue;
      broker.stderr.resume();
      return;
    }
    throw new Error("mosquitto ended before it ran");
  }

  end(): void {
    for (const child of this.children) child.kill();
    rmSync(this.dir, { recursive: true, force: true });
  }

  async publish(topic: string, message: string | object, ...flags: string[]): Promise<void> {
    const text = typeof message === "string" ? message : JSON.stringify(message);
    await run("mosquitto_pub", [...this.login(), "-q", "1", "-t", topic, "-m", text, ...flags]);
  }

  /** Subscribes to `topic`. The function that it returns waits for the next message, or "" at the end. */
  async listen(topic: string): Promise<() => Promise<string>> {
    // A retained message shows when the subscriptions hold.
    await this.publish("test/ready", "ready", "-r");
    const client = spawn("mosquitto_sub", [...this.login(), "-t", topic, "-t", "test/ready"]);
    this.children.push(client);
    const lines = createInterface({ input: client.stdout })[Symbol.asyncIterator]();
    await lines.next();
    return async () => (await lines.next()).value ?? "";
  }

  /** Plays a device that reports each command as its new state. */
  async obey(commandTopic: string, stateTopic: string): Promise<void> {
    const next = await this.listen(commandTopic);
    const follow = async () => {
      for (let word = await next(); word; word = await next()) await this.publish(stateTopic, word);
    };
    // The broker may end during a report.
    follow().catch(() => {});
  }

  private login(): string[] {
    return ["-h", "127.0.0.1", "-p", String(this.port), "-u", LOGIN.user, "-P", LOGIN.password];
  }
}
