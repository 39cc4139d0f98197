import { Extension, log, textOf } from "althing/extension";
import { play } from "./probes.js";

export default class Probes extends Extension {
  init() {
    return this.playSetting("in_init");
  }

  onEvent() {
    return this.playSetting("in_event");
  }

  onJob(job) {
    return job.arguments.echo;
  }

  playSetting(name) {
    const probe = this.client.config.settings[name];
    if (!probe) return undefined;
    const answer = (text) => log.info(`answer: ${text}`);
    return play(probe, () => this.entries(), answer);
  }

  entries() {
    const file = this.client.call("query:vdfs.get_entry.v1", { entry: "/notes/page" });
    return textOf(this.client.content(file)).split("\n");
  }
}
