// The addresses for clients follow the network, and the members check them.

import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import type { Browser } from "playwright-core";
import { Clock } from "./home-network/clock.ts";
import { skip } from "./home-network/host.ts";
import { House, type Member, NAME, PAGE } from "./home-network/house.ts";
import { freshProfile } from "./home-network/phone.ts";
import { eventually } from "./home-network/program.ts";
import { Machine, REPOSITORY } from "./support/node.ts";

const LISTEN = ["--listen", "0.0.0.0:3000"];
const PYTHON = `
import sys
from althing_client import Node
url, token, ca_file = sys.argv[1:]
Node(url, token, ca_file=ca_file).call("action:kv.put.v1", {"key": "/notes/a", "value": url})`;

interface Shown {
  url: string;
  members: { url: string }[];
}

let house: House;
let browser: Browser;
let authority: string;
let token: string;
/** Of the two boards without a battery. */
const clocks: Clock[] = [];

describe("the addresses of three machines", { skip }, () => {
  before(async () => {
    house = await House.wire();
    for (const board of house.others(house.first)) {
      const clock = await Clock.of(board.host);
      clocks.push(clock);
      await board.node.remove();
      board.node = new Machine(LISTEN, clock.place);
    }
    await house.begin();
    const certificate = await house.authority();
    authority = house.phone.host.file("althing.crt", certificate);
    browser = await house.phone.browser("trusting", certificate);
    token = await newToken(house.first.node);
  });
  after(async () => {
    await browser?.close();
    await house?.end();
  });

  test("clients work after a start without a network, with two clocks in 1970", async (t) => {
    await Promise.all(house.members.map(({ node }) => node.kill()));
    for (const clock of clocks) clock.set(new Date(60_000));
    for (const { host, node } of house.members) {
      await host.script(
        "ip -4 address flush dev eth0",
        "ip link add name docker0 up type bridge",
        "ip address add 172.17.0.1/16 dev docker0",
      );
      await node.start(["up"]);
    }
    const began = performance.now();
    // One board needs a new certificate before it knows the time.
    house.member("kitchen").address = "192.168.77.13";
    await Promise.all(house.members.map(lease));
    await arePublished();
    for (const member of house.members) await curl(urlOf(member));
    const status = await says(["status"], /The clock of cellar is not set/);
    assert.doesNotMatch(status, /clock of attic/);

    for (const clock of clocks) clock.set(new Date());
    await house.phone.resolvesTo(NAME, ...house.members.map(({ address }) => address));
    for (const url of [PAGE, ...house.members.map(urlOf)]) await allClientsWork(t, url);
    t.diagnostic(`all clients had worked after ${Math.round(performance.now() - began)} ms`);
    await says(["status", "--without", "cellar"], /everything keeps working/);
  });

  test("the others do not follow a member that advertises its bridge for containers", async () => {
    const cellar = house.member("cellar");
    await cellar.node.kill();
    await cellar.node.start(["up", "--set", "peers.advertise=172.17.0.1:3001"]);
    await says(["status"], /At cellar: The port for members is closed/);
    const members = await house.first.node.printed("members");
    await cellar.node.kill();
    await cellar.node.start(["up"]);
    for (const { address } of house.others(cellar)) {
      assert.ok(members.includes(`${address}:3001`), members);
    }
    await says(["members"], new RegExp(`${cellar.address}:3001`));
  });

  test("a new address is published and certified, even by a clock that is years ahead", async (t) => {
    const cellar = house.member("cellar");
    clocks[0]?.set(new Date(Date.now() + 5 * 365 * 86_400_000));
    t.after(() => clocks[0]?.set(new Date()));
    cellar.address = "192.168.77.12";
    await lease(cellar);
    await arePublished();
    await curl(urlOf(cellar));
  });

  test("closed ports are reported, and the name avoids them", async () => {
    const kitchen = house.member("kitchen");
    const firewall = (verb: "add" | "delete") =>
      Promise.all(
        house
          .others(kitchen)
          .map(({ host }) => host.script(`ip rule ${verb} ipproto tcp sport 3000 blackhole`)),
      );
    await firewall("add");
    await says(["status", "--without", "kitchen"], /phones cannot reach the house/);
    await says(["status"], /At cellar: The address for phones does not work/);
    await says(["doctor", "--json"], /address-unreachable/);
    await house.phone.resolvesTo(NAME, kitchen.address);

    // The warning comes true, and its remedy works without the third member.
    await kitchen.node.kill();
    await says(["status"], /kitchen is offline/);
    await says(["status"], /At cellar: The address for phones does not work/);
    await firewall("delete");
    await house.phone.resolvesTo(NAME, ...house.others(kitchen).map(({ address }) => address));
    await curl(PAGE);
    await kitchen.node.start(["up"]);
    await says(["status", "--without", "kitchen"], /everything keeps working/);
  });

  test("one setting makes the page work behind a published port", async (t) => {
    const { phone, network } = house;
    const inner = await network.add("container", 50);
    const outer = "192.168.77.100:8300";
    const node = new Machine([...LISTEN, "--set", `node.address=${outer}`], inner.host.place);
    t.after(() => node.remove());
    await node.start(["up"]);
    const forward = `net.createServer((client) =>
      stream.pipeline(client, net.connect(3000, "${inner.address}"), client, () => {})
    ).listen(8300, () => console.log("listening"))`;
    await phone.host.start(process.execPath, "--eval", forward).prints("listening");

    assert.equal((await node.run<Shown>("address")).url, `https://${outer}`);
    const certificate = await eventually(() => node.printed("address", "certificate"));
    const itsBrowser = await phone.browser("container", certificate);
    const itsToken = await newToken(node);
    try {
      for (const host of [outer, "localhost:8300"]) {
        await open(t, itsBrowser, `http://${host}/#token=${itsToken}`);
      }
    } finally {
      await itsBrowser.close();
    }
  });
});

function urlOf({ address }: Member): string {
  return `https://${address}:3000`;
}

async function newToken(node: Machine): Promise<string> {
  return (await node.run<{ token: string }>("token", "new", "ann", "--role", "operator")).token;
}

/** Gives a host its address, as DHCP does. */
async function lease({ host, address }: Member): Promise<void> {
  await host.script(
    "ip -4 address flush dev eth0",
    `ip address add ${address}/24 dev eth0`,
    "ip route replace default via 192.168.77.254",
  );
}

function arePublished(): Promise<void> {
  return eventually(async () => {
    const { members } = await house.first.node.run<Shown>("address");
    const published = members.map(({ url }) => url);
    assert.deepEqual(published, house.members.map(urlOf));
  });
}

/** Waits until a command on the first machine prints `words`, whatever its exit code. */
function says(command: string[], words: RegExp): Promise<string> {
  return eventually(async () => {
    const printed = house.first.node.printed(...command);
    const said = await printed.catch((error: { stdout: string }) => error.stdout);
    assert.match(said, words);
    return said;
  });
}

async function curl(url: string): Promise<void> {
  await house.phone.host.run("curl", "-fsS", "--cacert", authority, `${url}/healthz`);
}

async function open(t: TestContext, within: Browser, link: string): Promise<void> {
  const page = await (await freshProfile(t, within)).newPage();
  await page.goto(link);
  await page.getByRole("heading", { name: "Machines" }).waitFor();
}

async function allClientsWork(t: TestContext, url: string): Promise<void> {
  await curl(url);
  const client = `PYTHONPATH=${join(REPOSITORY, "clients/python")}`;
  await house.phone.host.run("env", client, "python3", "-Bc", PYTHON, url, token, authority);
  await open(t, browser, `${url}/#token=${token}`);
}
