// Real nodes, each with a home of its own, as people run them.

import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";

const run = promisify(execFile);

/** What this runs from: `dashboard/`, where npm starts it. */
export const REPOSITORY = resolve("..");
const GUESTS = process.env.ALTHING_GUESTS ?? join(REPOSITORY, "target/guests");

interface Said {
  address: string;
  grant?: string;
  local?: string;
  member?: number;
}

/** Puts the words that run a command on another host in front of it. */
export type Place = (program: string, ...args: string[]) => [string, string[]];

export class Machine {
  private readonly home = mkdtempSync(join(tmpdir(), "althing-test-"));
  private process: ChildProcess | null = null;
  private url = "";
  private signedIn: string | null = null;

  /** `settings` are further flags of the node, such as its labels. With a `place`, only commands reach it. */
  constructor(
    private readonly settings: string[] = [],
    private readonly place: Place | null = null,
  ) {}

  /** The directory of its data. */
  get data(): string {
    return join(this.home, "data");
  }

  /** Where its page is. */
  get address(): string {
    return this.url;
  }

  /** Runs the node, at the port that it had before. */
  async up(...more: string[]): Promise<Said> {
    const listen = this.url === "" ? "127.0.0.1:0" : new URL(this.url).host;
    return this.start(["up", "--listen", listen, "--peers", "127.0.0.1:0", ...more]);
  }

  /** Runs the node for other machines too, which reach it at `address`. */
  upFor(address: string): Promise<Said> {
    return this.start(["up", "--listen", `${address}:0`]);
  }

  /** The address that opens its page signed in. */
  async page(): Promise<string> {
    this.signedIn ??= (await this.run<{ address: string }>("page")).address;
    return this.signedIn;
  }

  /** Becomes a member of the realm of `first`, and may do everything there. */
  async join(first: Machine): Promise<void> {
    const { token } = await first.run<{ token: string }>("invite", "--role", "voter");
    const said = await this.joinWith(token);
    await first.run("grant", `key:${said.local}`, "*/*");
  }

  joinWith(token: string): Promise<Said> {
    return this.start(["join", token, "--listen", "127.0.0.1:0", "--peers", "127.0.0.1:0"]);
  }

  /** Follows the realm of `member` from outside. */
  async observe(member: Machine): Promise<void> {
    const { token } = await member.run<{ token: string }>("invite", "--role", "observer");
    await this.start(["observe", token, "--listen", "127.0.0.1:0"]);
  }

  /** Runs `althing worker` with these settings and a token of `member`. */
  async work(member: Machine, token: string, settings: string): Promise<void> {
    const [secret, file] = [join(this.home, "token"), join(this.home, "worker.toml")];
    writeFileSync(secret, token, { mode: 0o600 });
    writeFileSync(file, settings);
    await this.start([
      "--url",
      member.address,
      "--token-file",
      secret,
      "worker",
      file,
      "--dir",
      this.data,
    ]);
  }

  /** Pulls the plug. */
  async kill(): Promise<void> {
    const { process } = this;
    this.process = null;
    if (process === null || process.exitCode !== null) return;
    const ended = once(process, "exit");
    process.kill("SIGKILL");
    await ended;
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.home, { recursive: true, force: true });
  }

  /** Runs a command of `althing`; what it answers. */
  async run<T = unknown>(...args: string[]): Promise<T> {
    return JSON.parse(await this.printed(...args, "--json")) as T;
  }

  /** Starts a command. Its `child` takes input, and tells what the command prints before its end. */
  begin(...args: string[]) {
    return run(...this.command(args), { env: this.environment() });
  }

  /** The output of a command, as a person gets it. */
  async printed(...args: string[]): Promise<string> {
    const running = this.begin(...args);
    // A command that asks a question must not wait for ever.
    running.child.stdin?.end();
    return (await running).stdout;
  }

  /** Calls an operation without the delay of a new process; for `token`, or for this machine. */
  async call(operation: string, input: object, token = this.localToken()): Promise<unknown> {
    const response = await fetch(`${this.url}/v1/call`, {
      method: "POST",
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify({ operation, input }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${operation}: ${text}`);
    return JSON.parse(text).output;
  }

  /** Sends a request in the name of this machine. A refusal is thrown. */
  async fetch(path: string, options: RequestInit = {}): Promise<Response> {
    const headers = { authorization: `Bearer ${this.localToken()}` };
    const response = await fetch(this.url + path, { ...options, headers });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response;
  }

  put(key: string, value: string): Promise<unknown> {
    return this.call("action:kv.put.v1", { key, value });
  }

  /** Deploys a guest that `cargo xtask guests` built. */
  async deploy(guest: string): Promise<void> {
    const component = join(GUESTS, `${guest}.wasm`);
    if (!existsSync(component)) throw new Error(`${component} is missing: cargo xtask guests`);
    const manifest = join(REPOSITORY, "packages/guests", guest, "althing.toml");
    await this.run("deploy", component, "--manifest", manifest);
  }

  private localToken(): string {
    return readFileSync(join(this.data, "callers/local.token"), "utf8").trim();
  }

  /** Runs a command that starts a node, and waits until it serves. */
  async start(args: string[]): Promise<Said> {
    const child = spawn(...this.command([...args, ...this.settings, "--json"]), {
      env: this.environment(),
      stdio: ["ignore", "pipe", "inherit"],
    });
    this.process = child;
    const lines = createInterface({ input: child.stdout });
    for await (const line of lines) {
      const said: Said = JSON.parse(line);
      // What it prints later, nobody reads; it must not stop because of that.
      child.stdout.resume();
      this.url = said.address;
      return said;
    }
    throw new Error(`althing ${args[0]} ended before it answered`);
  }

  private command(args: string[]): [string, string[]] {
    return this.place?.(binary(), ...args) ?? [binary(), args];
  }

  private environment(): NodeJS.ProcessEnv {
    const own = Object.entries(process.env).filter(([name]) => !name.startsWith("ALTHING_"));
    return {
      ...Object.fromEntries(own),
      HOME: this.home,
      XDG_CONFIG_HOME: join(this.home, "config"),
      ALTHING_DATA: this.data,
      ALTHING_LOG: "error",
      // No test may answer for a name in the real network of this machine.
      ...(this.place === null && { ALTHING_HTTP_ANNOUNCE: "false" }),
      ALTHING_CACHE: join(REPOSITORY, "target"),
      // At their low priority, compiling and OCR would get almost no time beside other tests.
      ALTHING_NODE_BACKGROUND_NICENESS: "0",
      ALTHING_AI_OCR_NICENESS: "0",
    };
  }
}

export function binary(): string {
  const path = process.env.ALTHING_BIN;
  if (!path) throw new Error("ALTHING_BIN is not set: name the binary whose page is to be tested");
  return resolve(path);
}
