import { useEffect, useRef, useState } from "preact/hooks";
import { useCell } from "../cell.ts";
import { house } from "../live.ts";
import { type Route, to } from "../route.ts";
import { plain } from "../words.ts";

export const OF_CAPSULES: Route["page"][] = [
  "folder",
  "capsule",
  "policies",
  "store",
  "trash",
  "datasets",
  "dataset",
];
export const OF_JOBS: Route["page"][] = ["jobs", "job", "job-group"];
export const OF_RECEIPTS: Route["page"][] = ["receipts", "receipt"];

/** A phone has room for five names. It shows the rare parts behind "More". */
const PARTS: { name: string; href: string; pages: Route["page"][]; isRare?: true }[] = [
  { name: "House", href: to.house, pages: ["house"] },
  { name: "Sensors", href: to.sensors, pages: ["sensors", "series"] },
  { name: "Alarms", href: to.alarms, pages: ["alarms", "alarm", "new-alarm"], isRare: true },
  { name: "Devices", href: to.devices, pages: ["devices", "plugin"], isRare: true },
  { name: "Capsules", href: to.capsule("/"), pages: OF_CAPSULES },
  { name: "Receipts", href: to.receipts, pages: OF_RECEIPTS },
  { name: "Jobs", href: to.jobs, pages: OF_JOBS, isRare: true },
  { name: "Programs", href: to.programs, pages: ["programs", "program", "actor"], isRare: true },
  { name: "Extensions", href: to.extensions, pages: ["extensions", "extension"], isRare: true },
  { name: "Accounts", href: to.accounts, pages: ["accounts"], isRare: true },
  { name: "Care", href: to.care, pages: ["care"], isRare: true },
  { name: "Log", href: to.log, pages: ["log", "entry"], isRare: true },
];

export function Navigation({ here }: { here: Route }) {
  const now = useCell(house);
  const needs = now?.needs.length ?? 0;
  const [isOpen, setOpen] = useState(false);
  const bar = useRef<HTMLElement>(null);
  useEffect(() => {
    // The new links come before the button, so the next Tab would pass them by.
    if (isOpen) bar.current?.querySelector<HTMLElement>(".rare")?.focus();
  }, [isOpen]);
  return (
    <nav ref={bar} aria-label="Pages" class={isOpen ? "open" : ""}>
      <strong>{plain(now?.name ?? "Althing")}</strong>
      {PARTS.map(({ name, href, pages, isRare }) => (
        <a
          key={name}
          href={href}
          class={isRare ? "rare" : ""}
          aria-current={pages.includes(here.page) ? "page" : undefined}
          onClick={() => setOpen(false)}
        >
          {name}
          {href === to.house && needs > 0 && (
            <b>
              {needs}
              <span class="unseen">{needs === 1 ? " thing needs you" : " things need you"}</span>
            </b>
          )}
        </a>
      ))}
      <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {isOpen ? "Less" : "More"}
      </button>
    </nav>
  );
}
