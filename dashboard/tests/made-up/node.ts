// A server that answers as a node with a board would. It serves a page that was built from here.

import { existsSync, readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import type { Reading } from "../../src/types.ts";
import { KINDS } from "../support/browser.ts";
import { Home, nowUs } from "./home.ts";
import { Photos } from "./photos.ts";
import { picture } from "./picture.ts";

/** The policy of nodes, as strict as the page bears it. */
const POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; " +
  "connect-src 'self'; font-src 'self'; frame-src 'self'; base-uri 'none'; form-action 'none'; " +
  "worker-src 'self'; manifest-src 'self'; frame-ancestors 'none'";
/** The policy of what a plugin made: it runs nothing and loads nothing. */
const PLUGIN_POLICY = "sandbox; default-src 'none'; style-src 'unsafe-inline'";
const TOKEN = "althing_made_up";

interface Refused {
  status: number;
  kind: string;
  message: string;
}

export class MadeUpNode {
  readonly home = new Home();
  readonly photos = new Photos();
  /** What the page plugin makes. */
  html = "<h1>The weather</h1><p>It is warm.</p>";
  /** Operations that were called, the newest last. */
  readonly called: { operation: string; input: Record<string, unknown> }[] = [];
  private server: Server | null = null;
  private port = 0;
  private readonly streams = new Set<ServerResponse>();
  private readonly tickets = new Set<string>();
  private issued = 0;

  /** `site` is the directory of a page that was built. */
  constructor(private readonly site: string) {}

  async up(): Promise<void> {
    const server = createServer((request, response) => void this.answer(request, response));
    this.server = server;
    await new Promise<void>((resolve) => server.listen(this.port, "127.0.0.1", resolve));
    this.port = (server.address() as AddressInfo).port;
  }

  async kill(): Promise<void> {
    const { server } = this;
    this.server = null;
    if (server === null) return;
    const closed = new Promise((resolve) => server.close(resolve));
    server.closeAllConnections();
    await closed;
  }

  async page(): Promise<string> {
    return `http://127.0.0.1:${this.port}/#token=${TOKEN}`;
  }

  /** A sensor measures, and everybody who listens hears of it. */
  measure(series: string, change: Partial<Reading>): void {
    const reading = this.home.measure(series, change);
    this.tell("readings", { now_us: nowUs(), readings: [reading] });
    this.applied();
  }

  /** Something has changed in the realm. */
  applied(): void {
    this.home.log.last += 1;
    this.tell("log", { index: this.home.log.last });
  }

  tell(event: string, data: object, streams: Iterable<ServerResponse> = this.streams) {
    const text = `event: ${event}\nid: ${this.home.log.last}\ndata: ${JSON.stringify(data)}\n\n`;
    for (const stream of streams) stream.write(text);
  }

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = new URL(request.url ?? "/", "http://127.0.0.1").pathname;
    if (path.startsWith("/plugin-pages/")) return this.pluginPage(path, response);
    if (!path.startsWith("/v1/")) return this.file(path, response);
    if (request.headers.authorization !== `Bearer ${TOKEN}`) {
      return send(response, 401, { error: { kind: "denied", message: "the token is unknown" } });
    }
    if (path === "/v1/live") return this.live(response);
    if (path === "/v1/board/screen.png") {
      response.writeHead(200, { "content-type": "image/png" }).end(picture());
      return;
    }
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk as Buffer);
    const call = JSON.parse(Buffer.concat(chunks).toString());
    this.called.push(call);
    if (call.operation === "query:media.thumbnail.v1") return this.photos.draw(response);
    try {
      send(response, 200, { output: this.call(call.operation, call.input) });
    } catch (refused) {
      const { status, kind, message } = refused as Refused;
      send(response, status, { error: { kind, message } });
    }
  }

  private live(response: ServerResponse): void {
    response.writeHead(200, { "content-type": "text/event-stream" });
    this.streams.add(response);
    response.on("close", () => this.streams.delete(response));
    this.tell("house", this.home.house(), [response]);
    this.tell("log", { index: this.home.log.last }, [response]);
  }

  private call(operation: string, input: Record<string, unknown>): object {
    const { home } = this;
    switch (operation) {
      case "query:house.show.v1":
        return home.house();
      case "query:access.key.v1":
        return {
          grants: [
            { program: "*", method: "*" },
            { program: "sys", method: "put|delete", prefix: "/.althing" },
          ],
          manages_node: true,
        };
      case "query:password.list.v1":
        return { passwords: [] };
      case "query:person.list.v1":
        return { people: [{ is_owner: true }] };
      case "query:token.list.v1":
        return { tokens: [] };
      case "query:grant.list.v1":
        return { grants: [] };
      case "query:role.list.v1":
        return { members: [] };
      case "query:name.list.v1":
        return { names: [] };
      case "query:title.list.v1":
        return { series: {}, automations: {}, people: {} };
      case "query:program.list.v1":
        return { programs: [] };
      case "query:capsule.list.v1":
        return this.photos.list(input);
      case "query:share.list.v1":
        return { links: [] };
      case "query:media.timeline.v1":
        return this.photos.timeline(input);
      case "query:capsule.health.v1":
        return { capsules: 0, bytes: 0 };
      case "query:jobs.overview.v1":
        return { counts: { running: 0, queued: 0, delayed: 0, blocked: 0 } };
      case "query:extension.list.v1":
        return { extensions: [] };
      case "query:app.list.v1":
        return { apps: [] };
      case "query:backup.status.v1":
        return {};
      case "query:log.list.v1":
        return home.log.list(input);
      case "query:kv.list.v1": {
        const items = [...home.keys].map(([key, value]) => ({ key, value }));
        return { items: items.filter(({ key }) => key.startsWith(String(input.prefix))) };
      }
      case "action:kv.put.v1":
        home.keys.set(String(input.key), String(input.value));
        this.applied();
        return { create: 1, modify: home.log.last };
      case "query:readings.list.v1":
        return { now_us: nowUs(), readings: [...home.readings.values()] };
      case "query:readings.history.v1":
        return home.history(
          String(input.series),
          Number(input.from_us),
          Number(input.to_us),
          Number(input.points),
        );
      case "query:mqtt.show.v1":
        return { state: "off", inputs: {} };
      case "query:device.list.v1":
        return home.devices;
      case "query:switch.list.v1":
        return { devices: [] };
      case "query:spoke.list.v1":
        return { hub: null, spokes: [], refused: [] };
      case "query:command.list.v1":
        return { machines: [], commands: [] };
      case "action:board.fault.v1":
        return this.setFault(String(input.device), input.fault as string | null);
      case "action:plugin.page.v1":
        return this.ticket();
      default:
        throw refuse(404, "not-found", `operation ${operation}: does not exist`);
    }
  }

  private setFault(name: string, fault: string | null): object {
    const device = this.home.devices.devices.find((device) => device.name === name);
    if (!device) throw refuse(404, "not-found", `device ${name}: is not on the board`);
    if (name === "ssd1306" && fault === "noise") {
      throw refuse(400, "invalid", "ssd1306: measures nothing, so it cannot measure noise");
    }
    device.fault = fault;
    return {};
  }

  private ticket(): object {
    this.issued += 1;
    const path = `/plugin-pages/ticket-${this.issued}`;
    this.tickets.add(path);
    return { path };
  }

  /** Each ticket opens once. */
  private pluginPage(path: string, response: ServerResponse): void {
    const isKnown = this.tickets.delete(path);
    const headers = { "content-type": "text/html", "content-security-policy": PLUGIN_POLICY };
    response.writeHead(isKnown ? 200 : 404, headers).end(isKnown ? this.html : "no such ticket");
  }

  private file(path: string, response: ServerResponse): void {
    const file = join(this.site, path === "/" ? "index.html" : path);
    const headers = {
      "content-type": KINDS[extname(file)] ?? "",
      "content-security-policy": POLICY,
    };
    const isThere = existsSync(file);
    response.writeHead(isThere ? 200 : 404, headers).end(isThere ? readFileSync(file) : "");
  }
}

function refuse(status: number, kind: string, message: string): Refused {
  return { status, kind, message };
}

function send(response: ServerResponse, status: number, body: object): void {
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
}
