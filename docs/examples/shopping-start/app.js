import { Extension } from "althing/extension";

const LIST = "/shopping/";
const LOW_PERCENT = 20;

export default class Shopping extends Extension {
  /** @param {import("althing/extension").Reading} reading */
  onReading({ value }) {
    if (value === null || value >= LOW_PERCENT) return;
    this.client.call("action:kv.put.v1", { key: `${LIST}salt`, value: "1 bag" });
  }

  /** @param {import("althing/extension").Firing} firing */
  onSchedule({ id }) {
    const { items } = this.client.call("query:kv.list.v1", { prefix: LIST });
    if (items.length === 0) return;
    const names = items.map(({ key, value }) => `${key?.slice(LIST.length)} (${value})`);
    this.client.notify("reminders", `Please buy ${names.join(", ")}`, id);
  }
}
