// A real node, and a real worker with the task `probe`.

import { join } from "node:path";
import { Machine, REPOSITORY } from "./node.ts";
import { Office } from "./office.ts";

const PROBE = join(REPOSITORY, "target/tasks/task-probe.wasm");

export class Workshop extends Office {
  private readonly worker = new Machine();

  protected override furnish(): Promise<void> {
    return this.put("/in/note.txt", "a note");
  }

  override async end(): Promise<void> {
    await this.worker.remove();
    await super.end();
  }

  async startWorker(): Promise<void> {
    await this.node.run("job", "install", PROBE, "--name", "probe");
    const { token } = await this.node.run<{ token: string }>(
      "token",
      "new",
      "desktop",
      "--role",
      "worker",
    );
    await this.node.run("grant", "desktop", "sys/get", "--prefix", "/in");
    await this.node.run("grant", "desktop", "sys/put", "--prefix", "/out");
    await this.worker.work(this.node, token, '[worker]\nname = "desktop"\nslots = 2');
  }

  async submit(fields: object): Promise<number> {
    const job = await this.node.call("action:jobs.dispatch.v1", { type: "probe", ...fields });
    return (job as { id: number }).id;
  }
}
