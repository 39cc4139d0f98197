import { useAccess } from "../access.ts";
import { useCell } from "../cell.ts";
import { HomeTiles } from "../components/apps/tiles.tsx";
import { RecentPhotos } from "../components/capsules/recent-photos.tsx";
import { Rooms } from "../components/devices/rooms.tsx";
import { FirstSteps } from "../components/home/first-steps.tsx";
import { Needs, Warnings } from "../components/home/needs.tsx";
import { Verdict } from "../components/home/verdict.tsx";
import { MachineStrip } from "../components/machines/strip.tsx";
import { Introduction } from "../components/people/introduction.tsx";
import { Samples } from "../components/samples.tsx";
import { house } from "../live.ts";

export function HousePage() {
  const access = useAccess();
  const now = useCell(house);
  if (now === null) return <Verdict now={null} />;
  const isObserver = now.reads != null;
  return (
    <div class="home">
      <Verdict now={now} />
      <Needs problems={now.needs} />
      <Warnings now={now} />
      {!isObserver && <Introduction />}
      {!isObserver && <FirstSteps now={now} />}
      {!isObserver && <RecentPhotos />}
      <Rooms isObserver={isObserver} />
      <div class="home-foot">
        {!isObserver && access.mayVisitApps && <HomeTiles />}
        <MachineStrip machines={now.machines} />
      </div>
      {!isObserver && <Samples />}
    </div>
  );
}
