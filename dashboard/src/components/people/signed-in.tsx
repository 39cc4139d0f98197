import type { Person } from "../../people.ts";
import { plain } from "../../words.ts";
import { Time } from "../time.tsx";
import { Revocable } from "./revocable.tsx";

/** The browsers and scripts with which `person` is signed in. */
export function SignedIn({ person }: { person: Person }) {
  if (person.devices.length === 0) return <p class="soft">No device is signed in.</p>;
  return (
    <ul class="list padded signed-in" aria-label="Signed-in devices">
      {person.devices.map(({ key, name, added_us, is_this }) => (
        <Revocable
          key={key}
          isAllowed={!is_this}
          words={["Sign out…", "Sign it out"]}
          revoke={(send) => send("action:person.sign_out.v1", { person: person.key, device: key })}
          warning={
            <p>
              Files, links and automations stay. So do passwords for backups and drives: if this
              device has one, revoke it under “Devices with a password”.
            </p>
          }
        >
          <b>{plain(name)}</b>
          <small>
            {is_this && "In use here · "}
            {added_us ? (
              <>
                since <Time ms={added_us / 1_000} />
              </>
            ) : (
              "wherever it was opened"
            )}
          </small>
        </Revocable>
      ))}
    </ul>
  );
}
