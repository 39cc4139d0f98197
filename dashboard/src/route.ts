// Pages have addresses behind `#`, so the node serves one file for all of them.

import { Cell } from "./cell.ts";
import { decode } from "./decode.ts";

/** An app to open. Its address supplies `path` and `state` when it sends a browser here to sign in. */
export interface AppVisit {
  name: string;
  path: string | null;
  state: string | null;
  /** Whether the app's host has not answered this browser. */
  needsSpare: boolean;
}

export type Route =
  | {
      page: "house" | "sensors" | "devices" | "programs" | "policies" | "store" | "log" | "missing";
    }
  | { page: "folder"; folder: string; after: string | null }
  | { page: "capsule" | "receipt" | "trash" | "timeline"; path: string }
  | { page: "receipts" | "extensions" | "jobs" | "alarms" | "datasets" | "accounts" | "care" }
  | { page: "search"; text: string }
  | { page: "people" | "links" | "apps" | "connect" | "photos" | "machines" }
  | { page: "open-app"; visit: AppVisit }
  | { page: "job"; id: number }
  | { page: "extension" | "job-group" | "alarm" | "dataset"; name: string }
  | { page: "series" | "new-alarm"; series: string }
  | { page: "automations" }
  | { page: "automation" | "device"; name: string }
  | { page: "new-automation"; series: string }
  | { page: "plugin"; plugin: string }
  | { page: "program"; program: string }
  | { page: "actor"; actor: string }
  | { page: "entry"; index: number };

export const route = new Cell<Route>({ page: "house" });

export const to = {
  house: "#/",
  photos: "#/photos",
  machines: "#/machines",
  sensors: "#/sensors",
  devices: "#/devices",
  programs: "#/programs",
  policies: "#/policies",
  store: "#/store",
  datasets: "#/datasets",
  dataset: (name: string) => `#/datasets/${encodeURIComponent(name)}`,
  log: "#/log",
  receipts: "#/receipts",
  extensions: "#/extensions",
  accounts: "#/accounts",
  care: "#/care",
  people: "#/people",
  links: "#/links",
  connect: "#/connect",
  apps: "#/apps",
  openApp: (name: string) => `#/apps/${encodeURIComponent(name)}/open`,
  jobs: "#/jobs",
  alarms: "#/alarms",
  alarm: (name: string) => `#/alarms/${encodeURIComponent(name)}`,
  newAlarm: (series = "") => `#/new-alarm/${pathOf(series)}`,
  automations: "#/automations",
  automation: (name: string) => `#/automations/${encodeURIComponent(name)}`,
  newAutomation: (series = "") => `#/new-automation/${pathOf(series)}`,
  job: (id: number) => `#/jobs/${id}`,
  jobGroup: (name: string) => `#/jobs/groups/${encodeURIComponent(name)}`,
  /** A file outside the folder of receipts opens as a capsule. */
  receipt: (path: string) => `#${path.startsWith("/receipts/") ? "" : "/files"}${pathOf(path)}`,
  extension: (name: string) => `#/extensions/${encodeURIComponent(name)}`,
  /** If `path` ends with a slash, the page shows a folder. */
  capsule: (path: string) => `#/files${pathOf(path)}`,
  search: (text: string) => `#/search/${encodeURIComponent(text)}`,
  trash: (folder: string) => `#/trash${pathOf(folder)}`,
  timeline: (folder: string) => `#/timeline${pathOf(folder)}`,
  folderAfter: (folder: string, after: string) => `#/files${pathOf(folder)}?after=${pathOf(after)}`,
  series: (series: string) => `#/sensors/${pathOf(series)}`,
  /** `name` is `DEVICE/NAME`. Its slash tells it from a plugin. */
  device: (name: string) => `#/devices/${pathOf(name)}`,
  plugin: (plugin: string) => `#/devices/${encodeURIComponent(plugin)}`,
  program: (program: string) => `#/programs/${encodeURIComponent(program)}`,
  actor: (actor: string) => `#/actors/${pathOf(actor)}`,
  entry: (index: number) => `#/log/${index}`,
};

function pathOf(name: string): string {
  return name.split("/").map(encodeURIComponent).join("/");
}

/** Where the person was on each page, for when they go back. */
const scrolled = new Map<string, number>();
let shown = "";
let isByLink = false;

export function start(): void {
  history.scrollRestoration = "manual";
  shown = location.hash;
  route.value = parse(shown);
  document.addEventListener("click", (event) => {
    isByLink = event.target instanceof Element && event.target.closest('a[href^="#"]') !== null;
  });
  window.addEventListener("hashchange", () => {
    scrolled.set(shown, window.scrollY);
    shown = location.hash;
    route.value = parse(shown);
    const top = isByLink ? 0 : (scrolled.get(shown) ?? 0);
    // The page is drawn by then.
    requestAnimationFrame(() => requestAnimationFrame(() => window.scrollTo(0, top)));
  });
}

/** Opens a page as a link would, so its heading gets the focus. */
export function go(hash: string): void {
  isByLink = true;
  location.hash = hash;
}

/** Whether the page is there because a link was followed, and not because it was loaded. */
export function wasOpened(): boolean {
  return isByLink;
}

export function parse(hash: string): Route {
  const [page = "", ...rest] = hash.replace(/^#\/?/, "").split("/");
  const name = decode(rest.join("/"));
  if (page === "" && name === "") return { page: "house" };
  if (page === "sensors") return name === "" ? { page } : { page: "series", series: name };
  if (page === "alarms") return name === "" ? { page } : { page: "alarm", name };
  if (page === "datasets") return name === "" ? { page } : { page: "dataset", name };
  if (page === "automations") return name === "" ? { page } : { page: "automation", name };
  if (page === "new-alarm" || page === "new-automation") return { page, series: name };
  if (page === "devices" && rest.length > 1) return { page: "device", name };
  if (page === "devices") return name === "" ? { page } : { page: "plugin", plugin: name };
  if (page === "programs") return name === "" ? { page } : { page: "program", program: name };
  if (page === "extensions") return name === "" ? { page } : { page: "extension", name };
  if (page === "receipts")
    return name === "" ? { page } : { page: "receipt", path: `/${page}/${name}` };
  if (page === "actors" && name !== "") return { page: "actor", actor: name };
  if (page === "search" && name !== "") return { page, text: name };
  if (page === "trash") return { page, path: `/${name}` };
  if (page === "timeline") return { page, path: `/${name}`.replace(/\/?$/, "/") };
  if ((page === "people" || page === "links" || page === "connect") && name === "") return { page };
  if ((page === "photos" || page === "machines") && name === "") return { page };
  if (page === "apps") return inApps(rest.join("/"));
  if (page === "jobs") return inJobs(name);
  if (page === "files") return inCapsules(rest.join("/"));
  if ((page === "log" || page === "policies" || page === "store") && name === "") return { page };
  if ((page === "accounts" || page === "care") && name === "") return { page };
  if (page === "log" && /^\d{1,15}$/.test(name)) return { page: "entry", index: Number(name) };
  return { page: "missing" };
}

function inApps(rest: string): Route {
  if (rest === "") return { page: "apps" };
  const [, name, query] = /^([^/?]+)\/open(\?.*)?$/.exec(rest) ?? [];
  if (name === undefined) return { page: "missing" };
  const given = new URLSearchParams(query);
  const visit = {
    name: decode(name),
    path: given.get("path"),
    state: given.get("state"),
    needsSpare: given.has("spare"),
  };
  return { page: "open-app", visit };
}

function inJobs(rest: string): Route {
  if (rest === "") return { page: "jobs" };
  if (/^\d{1,15}$/.test(rest)) return { page: "job", id: Number(rest) };
  const name = /^groups\/(.+)$/s.exec(rest)?.[1];
  return name === undefined ? { page: "missing" } : { page: "job-group", name };
}

function inCapsules(rest: string): Route {
  const [name = "", after = null] = rest.split("?after=").map(decode);
  const path = `/${name}`;
  return path.endsWith("/") ? { page: "folder", folder: path, after } : { page: "capsule", path };
}
