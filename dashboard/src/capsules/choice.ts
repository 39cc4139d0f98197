// The files that a person wants to move, delete, share or download.

import { call } from "../api.ts";
import { number } from "../words.ts";
import { CAPSULES_MAX, filesIn } from "./listing.ts";
import type { Capsule } from "./types.ts";

export type Chosen = Pick<Capsule, "path" | "revision" | "policy">;

export interface Choice {
  folder: string;
  /** Files below `folder`. Without them, the choice is the whole folder. */
  files?: Chosen[];
}

/** The private folders of other people are not listed, so they stay as they are. */
export async function filesOfChoice({ folder, files }: Choice): Promise<Chosen[]> {
  if (files !== undefined) return files;
  const all: Chosen[] = [];
  for await (const { path, revision, policy = null } of filesIn(folder, { recursive: true })) {
    if (all.length === CAPSULES_MAX) {
      throw new Error(
        `This folder has more than ${number(CAPSULES_MAX)} files. Take its subfolders one by one, or use althing file.`,
      );
    }
    all.push({ path, revision, policy });
  }
  return all;
}

/** The number of files that would not go to the trash. A dataset has snapshots instead. */
export async function countWithoutTrash(files: Chosen[]): Promise<number> {
  const isOff = new Map<Chosen["policy"], boolean>();
  for (const { path, policy } of files) {
    if (isOff.has(policy)) continue;
    const rule = await call("query:policy.get.v1", { path });
    isOff.set(policy, rule.policy.trash === "off");
  }
  return files.filter(({ path, policy }) => isOff.get(policy) || path.startsWith("/zfs/")).length;
}
