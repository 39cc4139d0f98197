// Debian's WebKitGTK on a virtual screen. Playwright drives only its own build of WebKit, so this speaks WebDriver.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const PATIENCE_MS = 60_000;
const RETRY_MS = 200;

export class WebKit {
  private readonly home = mkdtempSync(join(tmpdir(), "althing-webkit-"));
  private readonly processes: ChildProcess[] = [];
  private address = "";

  async begin(): Promise<void> {
    const screen = await this.start("Xvfb", ["-displayfd", "1", "-nolisten", "tcp"]);
    const [display] = await once(screen.stdout, "data", {
      signal: AbortSignal.timeout(PATIENCE_MS),
    });
    const port = await freePort();
    await this.start("WebKitWebDriver", [`--port=${port}`], {
      DISPLAY: `:${String(display).trim()}`,
      WEBKIT_DISABLE_COMPOSITING_MODE: "1",
    });
    this.address = `http://127.0.0.1:${port}`;
    await retried(() => fetch(`${this.address}/status`));
    const { sessionId } = await this.send<{ sessionId: string }>("/session", { capabilities: {} });
    this.address += `/session/${sessionId}`;
  }

  async end(): Promise<void> {
    for (const child of this.processes.toReversed()) {
      if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) continue;
      // The driver's process group includes the browser.
      process.kill(-child.pid);
      await once(child, "exit");
    }
    rmSync(this.home, { recursive: true, maxRetries: 5 });
  }

  open(url: string): Promise<void> {
    return this.send("/url", { url });
  }

  click(selector: string): Promise<void> {
    return this.act(selector, "click", {});
  }

  type(selector: string, text: string): Promise<void> {
    return this.act(selector, "value", { text });
  }

  /** Picks files in a file input. */
  choose(selector: string, files: Record<string, Buffer>): Promise<void> {
    for (const [name, bytes] of Object.entries(files)) writeFileSync(join(this.home, name), bytes);
    const paths = Object.keys(files).map((name) => join(this.home, name));
    return this.type(selector, paths.join("\n"));
  }

  /** Runs `script` in the page. */
  run<T>(script: (...args: string[]) => T, ...args: string[]): Promise<T> {
    return this.send("/execute/sync", { script: `return (${script})(...arguments)`, args });
  }

  until(holds: (...args: string[]) => boolean, ...args: string[]): Promise<void> {
    return retried(async () => {
      if (await this.run(holds, ...args)) return;
      const text = await this.run(() => document.body.textContent);
      throw new Error(`never true: ${holds} with [${args}]. The page says:\n${text}`);
    });
  }

  shows(text: string): Promise<void> {
    return this.until((text) => document.body.textContent.includes(text), text);
  }

  private act(value: string, action: string, body: object): Promise<void> {
    return retried(async () => {
      const element = await this.send<object>("/element", { using: "css selector", value });
      await this.send(`/element/${Object.values(element)[0]}/${action}`, body);
    });
  }

  private async send<T>(path: string, input: object): Promise<T> {
    const body = JSON.stringify(input);
    const signal = AbortSignal.timeout(PATIENCE_MS);
    const response = await fetch(this.address + path, { method: "POST", body, signal });
    const { value } = await response.json();
    if (!response.ok) throw new Error(`${path} ${body}: ${value.error}: ${value.message}`);
    return value;
  }

  private async start(program: string, args: string[], variables: NodeJS.ProcessEnv = {}) {
    const env = { PATH: process.env.PATH, HOME: this.home, ...variables };
    const child = spawn(program, args, {
      env,
      detached: true,
      stdio: ["ignore", "pipe", "ignore"],
    });
    await once(child, "spawn").catch((cause) => {
      throw new Error(`${program} did not start: install webkit2gtk-driver and xvfb`, { cause });
    });
    this.processes.push(child);
    return child;
  }
}

async function retried<T>(attempt: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadline) throw error;
      await sleep(RETRY_MS);
    }
  }
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
