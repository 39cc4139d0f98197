// What the navigation offers to a token. An address opens its screen even if no entry leads there.

import {
  Braces,
  Folder,
  HeartPulse,
  House,
  Images,
  KeyRound,
  LayoutGrid,
  Lightbulb,
  ListChecks,
  type LucideIcon,
  MonitorSmartphone,
  Puzzle,
  ScrollText,
  Server,
  Users,
} from "lucide-preact";
import type { Access } from "./access.ts";
import { parse, type Route, to } from "./route.ts";

export interface Place {
  name: string;
  href: string;
}

export type Group = "daily" | "programs" | "upkeep" | "personal";

export interface Entry extends Place {
  icon: LucideIcon;
  group: Group;
}

/** The entry that each screen belongs to. */
const SECTIONS = {
  house: "Home",
  photos: "Photos",
  timeline: "Files",
  folder: "Files",
  capsule: "Files",
  search: "Files",
  trash: "Files",
  links: "Files",
  policies: "Files",
  store: "Files",
  datasets: "Files",
  dataset: "Files",
  receipts: "Files",
  receipt: "Files",
  devices: "Devices",
  device: "Devices",
  plugin: "Devices",
  sensors: "Devices",
  series: "Devices",
  automations: "Devices",
  automation: "Devices",
  "new-automation": "Devices",
  alarms: "Devices",
  alarm: "Devices",
  "new-alarm": "Devices",
  apps: "Apps",
  "open-app": "Apps",
  extensions: "Extensions",
  extension: "Extensions",
  programs: "Programs",
  program: "Programs",
  actor: "Programs",
  jobs: "Jobs",
  job: "Jobs",
  "job-group": "Jobs",
  accounts: "Accounts",
  machines: "Machines",
  people: "People",
  care: "Care",
  log: "Log",
  entry: "Log",
  connect: "Phones and computers",
  missing: null,
} as const satisfies Record<Route["page"], string | null>;

export type Section = NonNullable<(typeof SECTIONS)[Route["page"]]>;

export function sectionOf(here: Route): Section | null {
  return SECTIONS[here.page];
}

export function entriesFor(access: Access): Entry[] {
  const entries: Entry[] = [];
  const offer = (group: Group, name: Section, icon: LucideIcon, href: string) =>
    entries.push({ group, name, icon, href });
  const seesHouse = access.may("status");
  const [files] = fileTabs(access);
  const [devices] = deviceTabs(access);

  if (seesHouse) offer("daily", "Home", House, to.house);
  // A guest's folder shows its photos itself.
  if (seesHouse && files) offer("daily", "Photos", Images, to.photos);
  if (files) offer("daily", "Files", Folder, files.href);
  if (devices) offer("daily", "Devices", Lightbulb, devices.href);
  if (access.mayVisitApps) offer("daily", "Apps", LayoutGrid, to.apps);

  if (access.may("programs")) {
    offer("programs", "Extensions", Puzzle, to.extensions);
    offer("programs", "Programs", Braces, to.programs);
  }
  if (access.may("jobs.read")) offer("programs", "Jobs", ListChecks, to.jobs);
  // The household may open Accounts, Machines and Care, but can do nothing there.
  if (access.may("programs") && access.may("list", "/.althing/credentials"))
    offer("programs", "Accounts", KeyRound, to.accounts);

  const keepsHouse = seesHouse && access.may("members");
  if (keepsHouse) offer("upkeep", "Machines", Server, to.machines);
  if (access.may("grants")) offer("upkeep", "People", Users, to.people);
  if (keepsHouse) offer("upkeep", "Care", HeartPulse, to.care);
  if (access.may("log_read")) offer("upkeep", "Log", ScrollText, to.log);

  if (access.mayConnect) offer("personal", "Phones and computers", MonitorSmartphone, to.connect);
  return entries;
}

export interface Tab extends Place {
  isCurrent: boolean;
}

/** The tabs above a screen. The screens below a tab have none: they link back to it. */
export function tabsAt(here: Route, access: Access): Tab[] {
  const places = sectionOf(here) === "Files" ? fileTabs(access) : deviceTabs(access);
  const isHere = (href: string) => JSON.stringify(parse(href)) === JSON.stringify(here);
  const tabs = places.map((place) => ({ ...place, isCurrent: isHere(place.href) }));
  return tabs.length > 1 && tabs.some((tab) => tab.isCurrent) ? tabs : [];
}

function fileTabs(access: Access): Place[] {
  if (access.home === null) return [];
  const tabs = [{ name: "Files", href: to.capsule(access.home) }];
  if (access.may("list", "/receipts/")) tabs.push({ name: "Receipts", href: to.receipts });
  if (access.may("status")) tabs.push({ name: "Shared links", href: to.links });
  return tabs;
}

function deviceTabs(access: Access): Place[] {
  const sensors = access.may("list", "/readings") ? [{ name: "Sensors", href: to.sensors }] : [];
  if (!access.may("status")) return sensors;
  return [
    { name: "Devices", href: to.devices },
    ...sensors,
    { name: "Automations", href: to.automations },
    { name: "Alarms", href: to.alarms },
  ];
}
