// The version that a machine reports.

export interface Build {
  /** Like `0.1.1 (1a2b3c4d)`. */
  name: string;
  isUnoptimised: boolean;
}

/** Reads a semantic version with metadata, like `0.1.1+1a2b3c4d.unoptimised`. */
export function buildOf(semver = ""): Build {
  const [version = "", metadata = ""] = semver.split("+");
  const parts = metadata.split(".");
  const commit = parts.find((part) => /^[0-9a-f]+$/.test(part));
  return {
    name: commit === undefined ? version : `${version} (${commit})`,
    isUnoptimised: parts.includes("unoptimised"),
  };
}
