import { useEffect, useRef, useState } from "preact/hooks";
import { type Access, useAccess } from "../access.ts";
import { useCell } from "../cell.ts";
import { house } from "../live.ts";
import { type Route, to } from "../route.ts";
import { plain } from "../words.ts";

export const OF_FILES: Route["page"][] = [
  "folder",
  "timeline",
  "capsule",
  "policies",
  "store",
  "trash",
  "search",
  "datasets",
  "dataset",
  "connect",
];
export const OF_APPS: Route["page"][] = ["apps", "open-app"];
export const OF_JOBS: Route["page"][] = ["jobs", "job", "job-group"];
export const OF_RECEIPTS: Route["page"][] = ["receipts", "receipt"];

/** A phone has room for so many names. If there are more, it shows the rare parts behind "More". */
const NAMES_MAX = 5;

interface Part {
  name: string;
  href: string;
  pages: Route["page"][];
  isOffered: boolean;
  isRare?: true;
}

/** The parts that show something to a token. */
export function partsFor(access: Access): Part[] {
  const status = access.may("status");
  const programs = access.may("programs");
  const readings = access.may("list", "/readings");
  const part = (name: string, href: string, pages: Route["page"][], isOffered: boolean): Part => ({
    name,
    href,
    pages,
    isOffered,
  });
  const rare = (...all: Parameters<typeof part>): Part => ({ ...part(...all), isRare: true });
  return [
    part("House", to.house, ["house", "people"], status),
    part("Sensors", to.sensors, ["sensors", "series"], readings),
    rare("Automations", to.automations, ["automations", "automation", "new-automation"], status),
    rare("Devices", to.devices, ["devices", "device", "plugin"], status),
    rare("Alarms", to.alarms, ["alarms", "alarm", "new-alarm"], status),
    part("Files", to.capsule(access.home ?? "/"), OF_FILES, access.home !== null),
    part("Receipts", to.receipts, OF_RECEIPTS, access.may("list", "/receipts/")),
    rare("Apps", to.apps, OF_APPS, access.mayVisitApps),
    rare("Jobs", to.jobs, OF_JOBS, access.may("jobs.read")),
    rare("Programs", to.programs, ["programs", "program", "actor"], programs),
    rare("Extensions", to.extensions, ["extensions", "extension"], programs),
    rare("Accounts", to.accounts, ["accounts"], access.may("list", "/.althing/credentials")),
    rare("Care", to.care, ["care"], status),
    rare("Log", to.log, ["log", "entry"], access.may("log_read")),
  ].filter(({ isOffered }) => isOffered);
}

export function Navigation({ here }: { here: Route }) {
  const now = useCell(house);
  const parts = partsFor(useAccess());
  const hasMore = parts.length > NAMES_MAX;
  const problems = now?.needs.length ?? 0;
  const [isOpen, setOpen] = useState(false);
  const bar = useRef<HTMLElement>(null);
  useEffect(() => {
    // The new links come before the button, so the next Tab would pass them by.
    if (isOpen) bar.current?.querySelector<HTMLElement>(".rare")?.focus();
  }, [isOpen]);
  return (
    <nav ref={bar} aria-label="Pages" class={isOpen ? "open" : ""}>
      <strong>{plain(now?.name ?? "Althing")}</strong>
      {parts.map(({ name, href, pages, isRare }) => (
        <a
          key={name}
          href={href}
          class={isRare && hasMore ? "rare" : ""}
          aria-current={pages.includes(here.page) ? "page" : undefined}
          onClick={() => setOpen(false)}
        >
          {name}
          {href === to.house && problems > 0 && (
            <b>
              {problems}
              <span class="unseen">{problems === 1 ? " problem" : " problems"}</span>
            </b>
          )}
        </a>
      ))}
      {hasMore && (
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          {isOpen ? "Less" : "More"}
        </button>
      )}
    </nav>
  );
}
