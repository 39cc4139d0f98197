// Removes the samples that `althing up --samples` added. The node adds them in `samples.rs`.

import { call, isKind } from "./api.ts";
import type { Input, Operation } from "./operations.ts";

/** `keys` are the marks of the parts that have samples. A mark stays, so that no start adds them again. */
export async function removeSamples(keys: string[]): Promise<void> {
  for (const key of keys) {
    const part = key.slice(key.lastIndexOf("/") + 1);
    if (part === "rules") await removeRules();
    if (part === "photos" || part === "receipts") await removeFiles(part);
    await call("action:kv.put.v1", { key, value: "removed" });
  }
}

async function removeRules(): Promise<void> {
  await removeIfThere("action:automation.remove.v1", { name: "sample-fan" });
  await removeIfThere("action:alarm.remove.v1", { name: "sample-damp" });
}

/** A person's own file lacks the metadata, also if it has replaced a sample. */
async function removeFiles(part: string): Promise<void> {
  const { capsules } = await call(
    "query:capsule.list.v1",
    { prefix: `/${part}/samples/sample-`, limit: 1_000 },
    "linearizable",
  );
  for (const { path, revision, metadata } of capsules) {
    if (metadata.sample !== "true") continue;
    // An older `photos` left its thumbnail in an open folder. It goes first, so a retry still finds its picture.
    if (part === "photos") {
      const thumbnail = `${path.replace("/photos/", "/processed_photos/")}.jpg`;
      await removeIfThere("action:capsule.remove.v1", { path: thumbnail });
    }
    await removeIfThere("action:capsule.remove.v1", { path, if_revision: revision });
  }
}

async function removeIfThere<Name extends Operation>(
  operation: Name,
  input: Input<Name>,
): Promise<void> {
  try {
    await call(operation, input);
  } catch (error) {
    if (!isKind(error, "not-found")) throw error;
  }
}
