import { usePolled } from "../../answer.ts";
import { call } from "../../api.ts";
import type { Output } from "../../operations.ts";
import { usePeople } from "../../people.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";
import { Revocable } from "../people/revocable.tsx";
import { Problem } from "../problem.tsx";
import { Ago, Time } from "../time.tsx";

const CAMERAS = "query:camera.list.v1";

type Device = Output<"query:password.list.v1">["passwords"][number];
type CameraFolder = Output<typeof CAMERAS>["folders"][number];

export function ConnectedDevices({ devices }: { devices: Device[] }) {
  // The node may deny this query to a person who sees no camera folder.
  const hasFolders = devices.some(({ folder }) => folder);
  const { value, error } = usePolled(`${CAMERAS} ${hasFolders}`, async () =>
    hasFolders ? call(CAMERAS) : null,
  );
  const people = usePeople();
  return (
    <>
      <Problem error={error} />
      <ul class="list padded">
        {devices.map((device) => (
          <DeviceItem
            key={`${device.person} ${device.device} ${device.created_us}`}
            listed={device}
            name={people?.find(({ id }) => id === device.person)?.name ?? device.person}
            camera={value?.folders.find(({ folder }) => folder === `${device.folder}/`)}
          />
        ))}
      </ul>
    </>
  );
}

interface ItemProps {
  listed: Device;
  /** What its person is called. */
  name: string;
  camera: CameraFolder | undefined;
}

function DeviceItem({ listed, name, camera }: ItemProps) {
  const { device, folder } = listed;
  const person = listed.is_own ? null : listed.person;
  const client = camera?.clients.find((it) => it.device === `${listed.person}/${device}`);
  return (
    <Revocable
      isAllowed
      revoke={(send) => send("action:password.revoke.v1", { device, person })}
      warning={listed.camera && <p>Its backup stops. The photos that it has sent stay.</p>}
    >
      <b>{plain(person === null ? device : `${device} (${name})`)}</b>
      <small>
        {listed.camera ? "Phone" : "Computer"} · set up <Time ms={listed.created_us / 1_000} />
      </small>
      {folder && (
        <small>
          Sends to <a href={to.capsule(`${folder}/`)}>{plain(folder)}</a>
        </small>
      )}
      {client?.has_connected && (
        <small>
          Last contact: <Ago ms={client.seen_us / 1_000} />, to within an hour
        </small>
      )}
      {camera && !client?.has_connected && <small>Has not connected yet</small>}
      {client?.failing_since_us && (
        <small class="problem">
          Its uploads have failed since <Time ms={client.failing_since_us / 1_000} />
        </small>
      )}
    </Revocable>
  );
}
