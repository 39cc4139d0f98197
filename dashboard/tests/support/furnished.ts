// A family's house with something on every screen, and the list of those screens.

import type { Page } from "playwright-core";
import type { Route } from "../../src/route.ts";
import { bill } from "../made-up/receipt.ts";
import { goTo } from "./capsules.ts";
import { Family } from "./family.ts";
import { LOGIN, Mosquitto } from "./mosquitto.ts";
import { installReceipts } from "./office.ts";
import { placeAt } from "./photos.ts";

const SERIES = "cellar/dht22/humidity";

export interface Screen {
  /** Spelled out, because bookmarks must keep working whatever `to` produces. */
  hash: string;
  heading: string | RegExp;
  /** Words that are there once the screen is complete. */
  words: string;
  /** What a member of the household reads in their place. */
  refusal?: string;
}

const refusal = "You may not";

/** A new route does not compile until it is listed here. */
export const SCREENS: Record<Route["page"], Screen> = {
  house: { hash: "#/", heading: /broken|need/, words: "Humidity" },
  photos: { hash: "#/photos", heading: "Photos", words: "2019" },
  timeline: { hash: "#/timeline/photos/", heading: "Timeline", words: "2019" },
  folder: { hash: "#/files/", heading: "Files", words: "photos" },
  capsule: { hash: "#/files/notes/list.txt", heading: "list.txt", words: "light bulbs" },
  search: { hash: "#/search/paris", heading: "Search: paris", words: "paris.jpg" },
  trash: { hash: "#/trash/notes/", heading: "Trash", words: "list.txt" },
  links: { hash: "#/links", heading: "Shared links", words: "No shared links" },
  policies: { hash: "#/policies", heading: "Policies", words: "None yet." },
  store: { hash: "#/store", heading: "Where files are stored", words: "kitchen" },
  datasets: { hash: "#/datasets", heading: "Datasets", words: "letters", refusal },
  dataset: { hash: "#/datasets/letters", heading: "letters", words: "snapshot", refusal },
  receipts: { hash: "#/receipts", heading: "Receipts", words: "Corner Bakery" },
  receipt: { hash: "#/receipts/bread.pdf", heading: /Bakery|bread/, words: "Merchant" },
  devices: { hash: "#/devices", heading: "Devices", words: "Lamp" },
  device: { hash: "#/devices/lamp/state", heading: "Lamp", words: "safe state" },
  plugin: { hash: "#/devices/absent", heading: "absent", words: "Devices" },
  sensors: { hash: "#/sensors", heading: "Sensors", words: "Humidity" },
  series: { hash: `#/sensors/${SERIES}`, heading: /humidity/i, words: "Week" },
  automations: { hash: "#/automations", heading: "Automations", words: "above 65" },
  automation: { hash: "#/automations/dry", heading: "dry", words: "above 65" },
  "new-automation": {
    hash: "#/new-automation/",
    heading: "New automation",
    words: "Save",
    refusal,
  },
  alarms: { hash: "#/alarms", heading: "Alarms", words: "damp" },
  alarm: { hash: "#/alarms/damp", heading: "Damp", words: "above 80" },
  "new-alarm": { hash: "#/new-alarm/", heading: "New alarm", words: "Name", refusal },
  apps: { hash: "#/apps", heading: "Apps", words: "No apps yet" },
  "open-app": { hash: "#/apps/absent/open", heading: "Could not open absent", words: "Try again" },
  extensions: { hash: "#/extensions", heading: "Extensions", words: "Ready to install", refusal },
  extension: { hash: "#/extensions/receipts", heading: "receipts", words: "Grants", refusal },
  programs: { hash: "#/programs", heading: "Programs", words: "bank", refusal },
  program: { hash: "#/programs/ledger", heading: "ledger", words: "bank", refusal },
  actor: { hash: "#/actors/bank", heading: "bank", words: "The actor was created.", refusal },
  jobs: { hash: "#/jobs", heading: "Jobs", words: "holiday", refusal },
  job: { hash: "#/jobs/1", heading: "Job 1", words: "holiday", refusal },
  "job-group": { hash: "#/jobs/groups/holiday", heading: "holiday", words: "resize", refusal },
  accounts: { hash: "#/accounts", heading: "Accounts", words: "broker" },
  machines: { hash: "#/machines", heading: "Machines", words: "kitchen" },
  people: { hash: "#/people", heading: /^People/, words: "Nothing is shared.", refusal },
  care: { hash: "#/care", heading: "Care", words: "Certificates", refusal },
  log: { hash: "#/log", heading: "Log", words: "Changes per minute", refusal },
  entry: { hash: "#/log/1", heading: "Entry 1", words: "Entry 1", refusal },
  connect: { hash: "#/connect", heading: "Phones and computers", words: "Set up a phone" },
  missing: { hash: "#/nowhere", heading: "There is no such page.", words: "Back to the start" },
};

export type Viewer = "owner" | "member";

/** Opens a screen by its address, and waits until it is complete. */
export async function show(page: Page, screen: Screen, viewer: Viewer): Promise<void> {
  await goTo(page, screen.hash);
  await page.getByRole("heading", { level: 1, name: screen.heading, exact: true }).waitFor();
  const words = (viewer === "member" && screen.refusal) || screen.words;
  await page.getByRole("main").getByText(words).filter({ visible: true }).first().waitFor();
}

export class Furnished extends Family {
  private readonly broker = new Mosquitto();

  protected override async furnish(): Promise<void> {
    await super.furnish();
    await this.addPrograms();
    await this.addFiles();
    await this.addDevices();
  }

  override async end(): Promise<void> {
    await super.end();
    this.broker.end();
  }

  private async addPrograms(): Promise<void> {
    const { node } = this;
    await Promise.all(["ledger", "zfs"].map((guest) => node.deploy(guest)));
    await installReceipts(node);
    await node.run("actor", "spawn", "bank", "ledger");
    await node.run("zfs", "list", "--yes");
    await node.call("action:jobs.dispatch.v1", { type: "resize", group: "holiday" });
  }

  private async addFiles(): Promise<void> {
    await this.put("/photos/france/paris.jpg", placeAt("2019:07:04 12:00:00"));
    await this.put("/receipts/bread.pdf", bill("Corner Bakery", "2025-01-20", "4.10 EUR"));
    await this.put("/zfs/letters/first.txt", "Dear Ben");
    for (const text of ["flour", "light bulbs"]) await this.put("/notes/list.txt", text);
  }

  private async addDevices(): Promise<void> {
    const { node, broker } = this;
    await broker.begin();
    const address = `mqtt://127.0.0.1:${broker.port}`;
    const credential = { name: "broker", secret: LOGIN.password, receivers: [address] };
    await node.call("action:credentials.store.v1", credential);
    await node.call("action:mqtt.set.v1", { address, user: LOGIN.user, credential: "broker" });
    await this.addSwitch("lamp/state", "ON");
    await this.measure(SERIES, 58, "%");
    const action = ["--on", "mqtt plug/POWER ON"];
    await node.run("automation", "set", "dry", "--series", SERIES, "--above", "65", ...action);
    await node.run("alarm", "set", "damp", SERIES, "--above", "80", "--mqtt");
  }

  private async addSwitch(name: string, state: "ON" | "OFF"): Promise<void> {
    await this.broker.publish(name, state, "-r");
    const command = { topic: `${name}/set`, on: "ON", off: "OFF" };
    await this.node.call("action:mqtt.add.v1", { name, topic: name, kind: "state", command });
  }

  private async measure(series: string, value: number, unit: string): Promise<void> {
    const times = { time_us: Date.now() * 1_000, interval_us: 3_600_000_000 };
    const reading = { value, unit, quality: "good", ...times };
    await this.node.put(`/readings/${series}`, JSON.stringify(reading));
  }
}
