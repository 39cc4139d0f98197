import { LogOut, Menu, X } from "lucide-preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { useCell } from "../cell.ts";
import { house } from "../live.ts";
import { type Entry, type Group, sectionOf } from "../menu.ts";
import { useYou } from "../people.ts";
import { type Route, route, to } from "../route.ts";
import { signOutWithApps } from "../sign-out.ts";
import { plain } from "../words.ts";
import { SearchBox } from "./search-box.tsx";

interface Props {
  here: Route;
  entries: Entry[];
}

/** A sidebar. On a phone, the same elements form a top bar, a tab bar, and the list behind "More". */
export function Navigation({ here, entries }: Props) {
  const [isOpen, setOpen] = useState(false);
  const more = useRef<HTMLButtonElement>(null);
  const close = () => setOpen(false);
  useLayoutEffect(() => route.watch(close), []);
  const closeOnEscape = (event: KeyboardEvent) => {
    if (event.key !== "Escape" || !isOpen) return;
    close();
    more.current?.focus();
  };
  const links = (group: Group) =>
    entries
      .filter((entry) => entry.group === group)
      .map((entry) => <Link key={entry.name} entry={entry} here={here} onClick={close} />);
  const titled = (group: Group, title: string) =>
    entries.some((entry) => entry.group === group) && (
      <div>
        <p>{title}</p>
        <ul>{links(group)}</ul>
      </div>
    );
  const Toggle = isOpen ? X : Menu;
  return (
    <header class="masthead">
      <strong class="realm-name">
        <RealmName />
      </strong>
      <SearchBox here={here} />
      <nav aria-label="Pages" class="menu-daily">
        <ul>{links("daily")}</ul>
      </nav>
      <button
        ref={more}
        type="button"
        class="menu-toggle"
        aria-label="More"
        aria-expanded={isOpen}
        onClick={() => setOpen(!isOpen)}
        onKeyDown={closeOnEscape}
      >
        <Toggle aria-hidden="true" size={20} />
      </button>
      <nav aria-label="Other pages" class="menu-rest" onKeyDown={closeOnEscape}>
        {titled("programs", "Programs")}
        {titled("upkeep", "Upkeep")}
        <ul class="menu-foot">
          {links("personal")}
          <li>
            <SignOut />
          </li>
        </ul>
      </nav>
    </header>
  );
}

/** Replaces the navigation for a token with only one place to go, such as a guest's link. */
export function TopBar({ here }: { here: Route }) {
  return (
    <header class="masthead">
      <a class="realm-name" href={to.house}>
        <RealmName />
      </a>
      <SearchBox here={here} />
      <SignOut />
    </header>
  );
}

function RealmName() {
  return <>{plain(useCell(house)?.name ?? "Althing")}</>;
}

function Link({ entry, here, onClick }: { entry: Entry; here: Route; onClick: () => void }) {
  const { name, href, icon: Icon } = entry;
  const current = sectionOf(here) === name ? "page" : undefined;
  return (
    <li>
      <a class="menu-item" href={href} aria-current={current} onClick={onClick}>
        <Icon aria-hidden="true" size={20} />
        <span>{name}</span>
        {href === to.house && <ProblemCount />}
      </a>
    </li>
  );
}

function ProblemCount() {
  const problems = useCell(house)?.needs.length ?? 0;
  if (problems === 0) return null;
  return (
    <b>
      {problems}
      <span class="unseen">{problems === 1 ? " problem" : " problems"}</span>
    </b>
  );
}

function SignOut() {
  const you = useYou();
  const { managesNode } = useAccess();
  return (
    <button type="button" class="menu-item" onClick={() => signOutWithApps(you)}>
      <LogOut aria-hidden="true" size={20} />
      <span>Sign out</span>
      {you && <small>{plain(you.name)}</small>}
      {managesNode && <small>This machine</small>}
    </button>
  );
}
