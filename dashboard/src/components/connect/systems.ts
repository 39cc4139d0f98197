// The systems for which the page has instructions.

export const SYSTEMS = {
  phone: ["iPhone", "Android"],
  computer: ["macOS", "Windows", "GNOME", "KDE"],
} as const;

export type DeviceKind = keyof typeof SYSTEMS;
export type System = (typeof SYSTEMS)[DeviceKind][number];

/** People usually set up the device that they are holding. */
export function likelySystem(kind: DeviceKind): System {
  const agent = navigator.userAgent;
  if (kind === "phone") return agent.includes("Android") ? "Android" : "iPhone";
  if (agent.includes("Mac OS")) return "macOS";
  return agent.includes("X11") ? "GNOME" : "Windows";
}

/** Linux's file managers would hand an `https` address to the browser. */
export function addressFor(system: System, url: URL): string {
  if (system === "GNOME") return url.href.replace(/^http/, "dav");
  return system === "KDE" ? url.href.replace(/^http/, "webdav") : url.href;
}
