import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { access, useAccess, useFollowedAccess } from "./access.ts";
import { forgetActors } from "./actors.ts";
import { forgetAnswers } from "./answer.ts";
import { Away, isDenied } from "./api.ts";
import { forgetUploads } from "./capsules/uploads.ts";
import { useCell } from "./cell.ts";
import { Announcement } from "./components/announcement.tsx";
import { Unreported } from "./components/capsules/report.tsx";
import { useSentence } from "./components/home/verdict.tsx";
import { later } from "./components/lazy.tsx";
import { Moved } from "./components/moved.tsx";
import { Navigation, TopBar } from "./components/navigation.tsx";
import { Old } from "./components/old.tsx";
import { TabOnly } from "./components/tab-only.tsx";
import { Tabs } from "./components/tabs.tsx";
import { Warned } from "./components/warned.tsx";
import { house, link } from "./live.ts";
import { forgetLog } from "./log.ts";
import { entriesFor, type Section, sectionOf } from "./menu.ts";
import { forgetNames } from "./names.ts";
import { ActorPage } from "./pages/actor.tsx";
import { AlarmPage } from "./pages/alarm.tsx";
import { AlarmsPage, NewAlarmPage } from "./pages/alarms.tsx";
import { AppsPage } from "./pages/apps.tsx";
import { CapsulePage } from "./pages/capsule.tsx";
import { CarePage } from "./pages/care.tsx";
import { DevicesPage } from "./pages/devices.tsx";
import { EntryPage } from "./pages/entry.tsx";
import { ExtensionPage } from "./pages/extension.tsx";
import { ExtensionsPage } from "./pages/extensions.tsx";
import { FolderPage } from "./pages/folder.tsx";
import { HousePage } from "./pages/house.tsx";
import { JobPage } from "./pages/job.tsx";
import { JobGroupPage } from "./pages/job-group.tsx";
import { JobsPage } from "./pages/jobs.tsx";
import { LogPage } from "./pages/log.tsx";
import { MachinesPage } from "./pages/machines.tsx";
import { MissingPage } from "./pages/missing.tsx";
import { OpenAppPage } from "./pages/open-app.tsx";
import { PhotosPage } from "./pages/photos.tsx";
import { PluginPage } from "./pages/plugin.tsx";
import { ProgramPage } from "./pages/program.tsx";
import { ProgramsPage } from "./pages/programs.tsx";
import { ReceiptPage } from "./pages/receipt.tsx";
import { ReceiptsPage } from "./pages/receipts.tsx";
import { SensorsPage } from "./pages/sensors.tsx";
import { SeriesPage } from "./pages/series.tsx";
import { SignInPage } from "./pages/sign-in.tsx";
import { TrashPage } from "./pages/trash.tsx";
import { forgetReceipts } from "./receipts/store.ts";
import { parse, type Route, route } from "./route.ts";
import { token } from "./session.ts";
import { forgetTitles, useFollowedTitles } from "./titles/store.ts";
import { plain } from "./words.ts";

const Automations = later("Automations");
const SearchPage = later("SearchPage");
const ConnectPage = later("ConnectPage");
const LinksPage = later("LinksPage");
const PeoplePage = later("PeoplePage");
const PoliciesPage = later("PoliciesPage");
const StorePage = later("StorePage");
const DatasetPage = later("DatasetPage");
const DatasetsPage = later("DatasetsPage");
const AccountsPage = later("AccountsPage");

/** These screens fill the width of the window. */
const WIDE: Route["page"][] = ["photos", "folder", "timeline"];

export function App() {
  const used = useCell(token);
  useEffect(
    () =>
      token.watch(() => {
        access.value = null;
        forgetActors();
        forgetAnswers();
        forgetLog();
        forgetNames();
        forgetReceipts();
        forgetTitles();
        forgetUploads();
      }),
    [],
  );
  return used === null ? <SignInPage /> : <Session key={used} />;
}

function Session() {
  useFollowedAccess();
  // A node that never answers must not leave the page blank.
  const { state } = useCell(link);
  const isKnown = useCell(access) !== null || state === "away";
  return isKnown ? <Signed /> : null;
}

/** A token that may not see the house begins with the first part that it may see. */
function useRoute(): Route {
  const requested = useCell(route);
  const [first] = entriesFor(useAccess());
  return requested.page === "house" && first !== undefined ? parse(first.href) : requested;
}

/** A token for one folder, sensors, jobs or apps gets no live updates. Its answers are still fresh, because each reconnect polls them. */
function worksWithoutStream(here: Route): boolean {
  const polled: (Section | null)[] = ["Photos", "Files", "Apps", "Jobs", "Phones and computers"];
  return polled.includes(sectionOf(here)) || here.page === "sensors" || here.page === "series";
}

function Signed() {
  useFollowedTitles();
  const here = useRoute();
  const content = useRef<HTMLElement>(null);
  const connection = useCell(link);
  const entries = entriesFor(useAccess());
  const hasMenu = entries.length > 1;
  const isOld =
    connection.state === "away" && !(isDenied(connection.error) && worksWithoutStream(here));
  const classes = [isOld && "old", WIDE.includes(here.page) && "wide"].filter(Boolean);
  return (
    <div class={hasMenu ? "with-menu" : undefined}>
      <button type="button" class="skip" onClick={() => content.current?.focus()}>
        Skip to content
      </button>
      {hasMenu ? <Navigation here={here} entries={entries} /> : <TopBar here={here} />}
      <main ref={content} tabIndex={-1} class={classes.join(" ")}>
        <Tabs here={here} />
        {isOld && <Old />}
        <TabOnly />
        <Unreported />
        <Guarded key={JSON.stringify(here)} here={here} />
        <footer>
          <Moved />
          <Warned key={here.page} />
        </footer>
      </main>
      <Announcement />
      <Spoken />
    </div>
  );
}

/** Shows an error in place of a page that throws, so the navigation keeps working. */
function Guarded({ here }: { here: Route }) {
  const [error] = useErrorBoundary();
  if (error === undefined) return <Page here={here} />;
  return (
    <>
      <h1>Something went wrong on this page.</h1>
      <p class="problem">{plain(String(error))}</p>
    </>
  );
}

function Page({ here }: { here: Route }) {
  switch (here.page) {
    case "house":
      return <HousePage />;
    case "photos":
      return <PhotosPage />;
    case "machines":
      return <MachinesPage />;
    case "sensors":
      return <SensorsPage />;
    case "series":
      return <SeriesPage key={here.series} series={here.series} />;
    case "alarms":
      return <AlarmsPage />;
    case "alarm":
      return <AlarmPage name={here.name} />;
    case "new-alarm":
      return <NewAlarmPage series={here.series} />;
    case "automations":
    case "automation":
    case "new-automation":
    case "device":
      return <Automations here={here} />;
    case "devices":
      return <DevicesPage />;
    case "plugin":
      return <PluginPage key={here.plugin} name={here.plugin} />;
    case "folder":
      return <FolderPage folder={here.folder} after={here.after} />;
    case "timeline":
      return <FolderPage folder={here.path} after={null} isTimeline />;
    case "capsule":
      return <CapsulePage path={here.path} />;
    case "search":
      return <SearchPage text={here.text} />;
    case "policies":
      return <PoliciesPage />;
    case "trash":
      return <TrashPage key={here.path} folder={here.path} />;
    case "store":
      return <StorePage />;
    case "datasets":
      return <DatasetsPage />;
    case "dataset":
      return <DatasetPage name={here.name} />;
    case "programs":
      return <ProgramsPage />;
    case "program":
      return <ProgramPage id={here.program} />;
    case "actor":
      return <ActorPage id={here.actor} />;
    case "receipts":
      return <ReceiptsPage />;
    case "receipt":
      return <ReceiptPage path={here.path} />;
    case "apps":
      return <AppsPage />;
    case "open-app":
      return <OpenAppPage visit={here.visit} />;
    case "extensions":
      return <ExtensionsPage />;
    case "extension":
      return <ExtensionPage name={here.name} />;
    case "accounts":
      return <AccountsPage />;
    case "links":
      return <LinksPage />;
    case "people":
      return <PeoplePage />;
    case "connect":
      return <ConnectPage />;
    case "care":
      return <CarePage />;
    case "jobs":
      return <JobsPage />;
    case "job":
      return <JobPage id={here.id} />;
    case "job-group":
      return <JobGroupPage name={here.name} />;
    case "log":
      return <LogPage />;
    case "entry":
      return <EntryPage index={here.index} />;
    default:
      return <MissingPage />;
  }
}

/** What a screen reader says without being asked: whether all is well, and whether the node answers. */
function Spoken() {
  const sentence = useSentence(useCell(house));
  const connection = useCell(link);
  const isAway = connection.state === "away" && connection.error instanceof Away;
  return (
    <p class="unseen" role="status">
      {isAway ? "The node is not responding." : sentence}
    </p>
  );
}
