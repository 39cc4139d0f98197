import { useAccess } from "../access.ts";
import { usePolled } from "../answer.ts";
import { call } from "../api.ts";
import { useCell } from "../cell.ts";
import { Leds, Screen } from "../components/board.tsx";
import { BoardCommands } from "../components/board-commands.tsx";
import { Broker } from "../components/broker.tsx";
import { Command } from "../components/command.tsx";
import { DeviceList } from "../components/device-list.tsx";
import { Switches } from "../components/devices/rooms.tsx";
import { PluginList } from "../components/plugin-list.tsx";
import { Problem } from "../components/problem.tsx";
import { Spokes } from "../components/spokes.tsx";
import { Title } from "../components/title.tsx";
import { house } from "../live.ts";
import type { Devices } from "../types.ts";
import { plain } from "../words.ts";

export function DevicesPage() {
  // Files of plugins change without an entry of the log.
  const ask = () => call("query:device.list.v1", {});
  const { value, error } = usePolled("the devices", ask, { ages: true });
  const hasBoard = value?.board != null && value.board !== "machine";
  return (
    <>
      <Title tab="Devices">Devices</Title>
      <p class="lead">The switches of the house, room by room.</p>
      <Switches />
      <Spokes />
      <Problem error={error} />
      {value && hasBoard && <Board value={value} />}
      <BoardCommands here={value?.node} />
      {value && <PluginList devices={value} />}
      <Broker />
      {value && !hasBoard && <NoBoard />}
    </>
  );
}

function NoBoard() {
  if (!useAccess().managesNode) return null;
  return (
    <div class="empty">
      <p>
        <b>This machine has no board.</b> Its LEDs, its display and its devices would be here. Start
        the node with a simulated board to see how that looks:
      </p>
      <Command>althing up --board simulated</Command>
    </div>
  );
}

function Board({ value: { board, leds, screen, devices } }: { value: Devices }) {
  const here = useCell(house)?.machines.find((machine) => machine.here);
  const isSimulated = board === "simulated";
  return (
    <>
      {(leds.length > 0 || screen) && (
        <>
          <h2>{isSimulated ? "Simulated board" : "Board"}</h2>
          <div class="board">
            {leds.length > 0 && <Leds colours={leds} />}
            {screen && <Screen />}
          </div>
        </>
      )}
      {devices.length > 0 && (
        <>
          <h2>On the board{here && ` of ${plain(here.name)}`}</h2>
          <DeviceList devices={devices} isSimulated={isSimulated} />
        </>
      )}
    </>
  );
}
