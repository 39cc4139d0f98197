import { useState } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { ConnectForm } from "../components/connect/form.tsx";
import { ConnectedDevices } from "../components/connect/list.tsx";
import type { DeviceKind } from "../components/connect/systems.ts";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import "../style/people.css";
import "../style/connect.css";

export function ConnectPage() {
  const { value, error } = useAnswer("query:password.list.v1");
  const [kind, setKind] = useState<DeviceKind | null>(null);
  const devices = value?.passwords ?? [];
  const taken = devices.filter((it) => it.is_own).map((it) => it.device);
  return (
    <div class="people connect">
      <Title tab="Phones and computers">Phones and computers</Title>
      <p class="lead">
        Back up a phone's photos, or open your files as a drive. Each device gets its own password.
      </p>
      {/* Only the form closes itself, because it may hold a password that is shown once. */}
      {kind !== null && <ConnectForm kind={kind} taken={taken} close={() => setKind(null)} />}
      {kind === null && value !== null && (
        <div class="buttons">
          <button type="button" onClick={() => setKind("phone")}>
            Set up a phone…
          </button>
          <button type="button" onClick={() => setKind("computer")}>
            Connect a computer…
          </button>
        </div>
      )}
      <h2>Devices with a password</h2>
      <Problem error={error} />
      {devices.length > 0 && <ConnectedDevices devices={devices} />}
      {value?.passwords.length === 0 && <p class="soft">No device has a password.</p>}
    </div>
  );
}
