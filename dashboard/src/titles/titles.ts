// What the page calls a device, a series, an automation or a person: its title, or else its id in words.

import { UNSEEN } from "../json.ts";
import { nameWords } from "../measure.ts";
import type { Schemas } from "../operations.ts";
import { isolated, plain } from "../words.ts";

export const TITLE_CHARS_MAX = 80;
/** The series of MQTT inputs have this in place of a machine's name. */
export const MQTT_NODE = "mqtt-in";

export type Given = Schemas["Titles"];

export const NONE: Given = { series: {}, automations: {}, people: {} };

/** Each method returns text that is ready to show, and must not go through `plain` again. */
export class Titles {
  constructor(readonly given: Given = NONE) {}

  /** These titles, and `suggested` for the devices and series that have none. */
  orElse(suggested: Given["series"]): Titles {
    return new Titles({ ...this.given, series: { ...suggested, ...this.given.series } });
  }

  /** `id` is that of a device, or of one of its series. */
  device(id: string): string {
    const [node = "", plugin = ""] = id.split("/");
    const fallback = node === MQTT_NODE ? nameWords(plugin) : plugin;
    return isolated(this.given.series[deviceOf(id)] ?? fallback);
  }

  /** The room of a series' device, if it is in one. */
  room(series: string): string | null {
    const room = titleIn(this.given.rooms ?? {}, deviceOf(series));
    return room === undefined ? null : isolated(room);
  }

  /** The device of a series, and its machine if it has one. */
  place(series: string): string {
    const [node = ""] = series.split("/");
    return node === MQTT_NODE ? this.device(series) : `${this.device(series)}, ${plain(node)}`;
  }

  /** A series without its device: `Humidity`. */
  sensor(series: string): string {
    const name = series.split("/").slice(2).join("/");
    return isolated(titleIn(this.given.series, series) ?? nameWords(name));
  }

  /** `Cellar: humidity`, or `Kitchen: humidity (bme680)` for the sensor of a plugin without a title. */
  series(series: string): string {
    const [node = "", plugin = "", ...rest] = series.split("/");
    const name = rest.join("/").replace(/[-_]/g, " ");
    const own = isolated(titleIn(this.given.series, series) ?? name);
    if (node === MQTT_NODE || deviceOf(series) in this.given.series) {
      return `${this.device(series)}: ${own}`;
    }
    return `${plain(nameWords(node))}: ${own} (${plain(plugin)})`;
  }

  automation(name: string): string {
    return isolated(titleIn(this.given.automations, name) ?? name);
  }

  /** `name` is that of the person's token. */
  person(key: string, name: string): string {
    return isolated(titleIn(this.given.people, key) ?? name);
  }
}

/** An id may be `constructor`, which every object inherits. */
export function titleIn(titles: Record<string, string>, id: string): string | undefined {
  return Object.hasOwn(titles, id) ? titles[id] : undefined;
}

/** `NODE/PLUGIN`. */
export function deviceOf(series: string): string {
  return series.split("/").slice(0, 2).join("/");
}

/** A pasted name often brings invisible marks along, which the node would refuse. */
export function titleOf(typed: string): string {
  return typed.replace(/\s+/g, " ").replace(UNSEEN, "").trim();
}
