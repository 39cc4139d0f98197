// Three machines of one realm, and a phone, in a network of their own.

import assert from "node:assert/strict";
import { Machine } from "../support/node.ts";
import { startAvahi } from "./avahi.ts";
import { Network, type Plugged } from "./network.ts";
import { Phone } from "./phone.ts";
import { eventually } from "./program.ts";

export const NAME = "home.local";
export const PAGE = `https://${NAME}:3000`;
export const HOST_NAMES = ["attic", "cellar", "kitchen"] as const;

const SETTINGS = ["--listen", "0.0.0.0:3000", "--set", "s3.listen=0.0.0.0:9000"];

export interface Member extends Plugged {
  node: Machine;
}

export class House {
  private constructor(
    readonly network: Network,
    readonly phone: Phone,
    readonly members: Member[],
  ) {}

  /** The hosts, without any program on them. */
  static async wire(): Promise<House> {
    const network = await Network.begin();
    const phone = new Phone((await network.add("phone", 100)).host);
    const members: Member[] = [];
    for (const [at, name] of HOST_NAMES.entries()) {
      const plugged = await network.add(name, at + 1);
      members.push({ ...plugged, node: new Machine(SETTINGS, plugged.host.place) });
    }
    return new House(network, phone, members);
  }

  get first(): Member {
    return this.member(HOST_NAMES[0]);
  }

  member(name: string): Member {
    return this.members.find(({ host }) => host.name === name) ?? assert.fail(`no host ${name}`);
  }

  others(member: Member): Member[] {
    return this.members.filter((other) => other !== member);
  }

  /** Founds the realm. The first machine runs an Avahi too, as many do. */
  async begin(): Promise<void> {
    const { first } = this;
    await Promise.all([startAvahi(this.phone.host), startAvahi(first.host)]);
    await first.node.start(["up"]);
    for (const { node } of this.others(first)) {
      const { token } = await first.node.run<{ token: string }>("invite", "--owner");
      await node.start(["join", token]);
    }
    await this.isWhole();
  }

  /** The realm's authority, in PEM. */
  authority(): Promise<string> {
    return eventually(() => this.first.node.printed("address", "certificate"));
  }

  /** Waits until each member serves, and knows the addresses of all. */
  async isWhole(): Promise<void> {
    for (const { host, node } of this.members) {
      await eventually(async () => {
        await host.run("curl", "--fail", "--silent", "http://127.0.0.1:3000/readyz");
        const { members } = await node.run<{ members: { answers: boolean }[] }>("address");
        assert.equal(members.filter(({ answers }) => answers).length, HOST_NAMES.length);
      });
    }
  }

  /** Runs `connect` while the name leads to `member`. Afterwards all members answer for it again. */
  async leadingTo<T>(member: Member, connect: () => Promise<T>): Promise<T> {
    const setOthers = (state: "on" | "off") =>
      Promise.all(this.others(member).map((other) => this.network.setMulticast(other, state)));
    await setOthers("off");
    try {
      await this.phone.resolvesTo(NAME, member.address);
      return await connect();
    } finally {
      await setOthers("on");
    }
  }

  /** The members to whose `port` the phone's processes named `program` are connected. */
  async connectedTo(program: string, port: number): Promise<string[]> {
    const filter = ["state", "established", "dport", "=", `:${port}`];
    const sockets = (await this.phone.host.run("ss", "-Htnp", ...filter)).split("\n");
    const own = sockets.filter((line) => line.includes(`(("${program}`));
    return this.members
      .filter(({ address }) => own.some((line) => line.includes(`${address}:${port}`)))
      .map(({ host }) => host.name);
  }

  async end(): Promise<void> {
    await Promise.all(this.members.map(({ node }) => node.remove()));
    await this.network.end();
  }
}
