import { Extension } from "althing/extension";
import { LIST, readItems } from "./list.js";
import { respond } from "./screen.js";

const LOW_PERCENT = 20;

export default class Shopping extends Extension {
  /** @param {import("althing/extension").Reading} reading */
  onReading({ value }) {
    if (value === null || value >= LOW_PERCENT) return;
    this.client.call("action:kv.put.v1", { key: `${LIST}salt`, value: "1 bag" });
  }

  /** @param {import("althing/extension").Firing} firing */
  onSchedule({ id }) {
    const names = readItems(this.client).map(({ name }) => name);
    if (names.length > 0) this.client.notify("reminders", `Please buy ${names.join(", ")}`, id);
  }

  /** @param {import("althing/extension").Request} request */
  onRequest(request) {
    return respond(this.client, request);
  }
}
