// Ann looks after the house and has a private folder. Ben lives there.

import type { TestContext } from "node:test";
import type { Page } from "playwright-core";
import { Shelf } from "./capsules.ts";

const ROLES = { ann: "operator", ben: "household" };

type Person = keyof typeof ROLES;

export class Family extends Shelf {
  private readonly tokens = new Map<string, string>();

  protected override async furnish(): Promise<void> {
    for (const [name, role] of Object.entries(ROLES)) {
      const { token } = await this.node.run<{ token: string }>(
        "token",
        "new",
        name,
        "--role",
        role,
      );
      this.tokens.set(name, token);
    }
    await this.node.run("private", "add", "/home/ann", "ann");
  }

  phoneOf(person: Person, test: TestContext, hash: string): Promise<Page> {
    return this.follow(test, `${this.node.address}/#token=${this.tokens.get(person)}`, hash);
  }

  /** Opens a link on another phone. */
  follow(test: TestContext, link: string, hash = "#/"): Promise<Page> {
    return this.open(test, hash, "phone", { page: async () => link });
  }

  callAs(person: Person, operation: string, input: object): Promise<unknown> {
    return this.node.call(operation, input, this.tokens.get(person));
  }

  /** All files below `prefix`, also those in Ann's folder. */
  async tree(prefix: string): Promise<string[]> {
    const list = await this.callAs("ann", "query:capsule.list.v1", { prefix, recursive: true });
    return (list as { capsules: { path: string }[] }).capsules.map(({ path }) => path);
  }
}
