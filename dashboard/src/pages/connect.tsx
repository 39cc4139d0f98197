import { useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { ConnectForm } from "../components/connect/form.tsx";
import { ConnectedDevices } from "../components/connect/list.tsx";
import type { DeviceKind } from "../components/connect/systems.ts";
import { SignInCode } from "../components/people/code.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { to } from "../route.ts";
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
      {kind !== null && (
        <ConnectForm
          kind={kind}
          taken={taken}
          phones={value?.known_phones ?? []}
          close={() => setKind(null)}
        />
      )}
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
      <h2>Use this page on another device</h2>
      <OwnCode />
      <h2>Devices with a password</h2>
      <Problem error={error} />
      {devices.length > 0 && <ConnectedDevices devices={devices} />}
      {value?.passwords.length === 0 && <p class="soft">No device has a password.</p>}
    </div>
  );
}

function OwnCode() {
  const [isShown, setShown] = useState(false);
  if (useAccess().managesNode) {
    return (
      <p class="soft">
        This sign-in belongs to the machine. For other devices,{" "}
        <a href={to.people}>add yourself as a person</a>.
      </p>
    );
  }
  if (isShown) return <SignInCode close={() => setShown(false)} />;
  return (
    <>
      <p class="soft">
        A short code signs you in on another phone or computer, or in the icon on your home screen.
      </p>
      <div class="buttons">
        <button type="button" onClick={() => setShown(true)}>
          Show a code
        </button>
      </div>
    </>
  );
}
