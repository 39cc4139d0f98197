// Looks features up in MDN's compatibility data.

import { createRequire } from "node:module";
import type { BrowserName, Identifier } from "@mdn/browser-compat-data";
import { OLDEST } from "../../vite.browsers.ts";

const DATA: Identifier = createRequire(import.meta.url)("@mdn/browser-compat-data");

const BROWSERS = {
  ...OLDEST,
  safari_ios: OLDEST.safari,
  chrome_android: OLDEST.chrome,
  firefox_android: OLDEST.firefox,
};

/** The entry for a name like `api.AbortSignal.any_static`. */
function entryOf(feature: string): Identifier | undefined {
  return feature.split(".").reduce<Identifier | undefined>((entry, key) => entry?.[key], DATA);
}

export function isKnown(feature: string): boolean {
  return entryOf(feature)?.__compat !== undefined;
}

/** The first version with the feature, even in part. The build adds the prefixes of CSS. */
export function firstVersion(feature: string, browser: BrowserName): number {
  const versions = [entryOf(feature)?.__compat?.support[browser] ?? []]
    .flat()
    .filter(
      (it) => !it.flags && (feature.startsWith("css.") || !(it.prefix ?? it.alternative_name)),
    )
    .map((it) => Number(String(it.version_added).replace("≤", "")) || Infinity);
  return Math.min(...versions);
}

/** Whether one of the oldest browsers lacks the feature. */
export function isTooNew(feature: string): boolean {
  const lacks = ([browser, version]: [string, string]) =>
    firstVersion(feature, browser as BrowserName) > Number(version);
  return isKnown(feature) && Object.entries(BROWSERS).some(lacks);
}
