import { useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { Allowed } from "../components/allowed.tsx";
import { ConnectForm } from "../components/connect/form.tsx";
import { ConnectedDevices } from "../components/connect/list.tsx";
import type { DeviceKind } from "../components/connect/systems.ts";
import { SignInCode } from "../components/people/code.tsx";
import { Introduction } from "../components/people/introduction.tsx";
import { SignedIn } from "../components/people/signed-in.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { type Person, useYou } from "../people.ts";
import { to } from "../route.ts";
import "../style/people.css";
import "../style/connect.css";

export function ConnectPage() {
  const { value, error } = useAnswer("query:password.list.v1");
  const [kind, setKind] = useState<DeviceKind | null>(null);
  const you = useYou();
  const devices = value?.passwords ?? [];
  const taken = devices.filter((it) => it.is_own).map((it) => it.device);
  return (
    <div class="people connect">
      <Title tab="Phones and computers">Phones and computers</Title>
      <p class="lead">
        Back up a phone's photos, or open your files as a drive. Each device gets its own password.
      </p>
      <Introduction />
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
          <Allowed to="put">
            <button type="button" onClick={() => setKind("phone")}>
              Set up a phone…
            </button>
          </Allowed>
          <button type="button" onClick={() => setKind("computer")}>
            Connect a computer…
          </button>
        </div>
      )}
      <h2>Use this page on another device</h2>
      <OwnCode you={you} />
      {you && (
        <>
          <h2>Where you are signed in</h2>
          <SignedIn person={you} />
        </>
      )}
      <h2>Devices with a password</h2>
      <Problem error={error} />
      {devices.length > 0 && <ConnectedDevices devices={devices} />}
      {value?.passwords.length === 0 && <p class="soft">No device has a password.</p>}
    </div>
  );
}

function OwnCode({ you }: { you: Person | undefined }) {
  const [isShown, setShown] = useState(false);
  if (useAccess().managesNode) {
    return (
      <p class="soft">
        This sign-in belongs to the machine. For another device, show your own code under{" "}
        <a href={to.people}>People</a>.
      </p>
    );
  }
  if (isShown) return <SignInCode person={you} close={() => setShown(false)} />;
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
