import { Extension } from "althing/extension";

export default class Desk extends Extension {
  /** @param {import("althing/extension").Job} job */
  onJob(job) {
    const { status } = this.client.call("action:http.request.v1", {
      method: "POST",
      url: this.client.config.settings.bank,
      // An attempt may run again, and the bank then knows it by this key.
      headers: { "idempotency-key": job.key },
      body: JSON.stringify(job.arguments),
    });
    if (status !== 200 && status !== 402) throw new Error(`bank: has answered ${status}`);
    return { paid: status === 200 };
  }

  onEvent({ payload: { id, member, machine } }) {
    this.client.notify("reminders", `${member}: the ${machine} is yours soon`, `remind/${id}`);
  }
}
