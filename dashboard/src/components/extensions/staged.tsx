import { useState } from "preact/hooks";
import { SETTINGS } from "../../access.ts";
import {
  type Extension,
  type GrantRequest,
  isAmong,
  type Version,
  versionName,
} from "../../extensions.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { AskFirst } from "../ask-first.tsx";
import { Form } from "../form.tsx";
import { RequestWords } from "./grants.tsx";
import { VersionFacts } from "./version.tsx";

/** Lets the owner accept or discard a staged version. Use a new `key` for each version. */
export function Staged({ extension, staged }: { extension: Extension; staged: Version }) {
  const { name, active, waits_for } = extension;
  const sender = useSender();
  const [ticks, setTicks] = useState<Record<number, boolean>>({});
  const held = extension.grants.map(({ grant }) => grant);
  // An upgrade must not bring back a grant that the owner has refused.
  const refused = (active?.requests ?? [])
    .flatMap(({ granted, grants }) => (granted ? [] : grants))
    .filter((grant) => !isAmong(held, grant));
  const isTicked = ({ granted, grants }: GrantRequest, at: number) =>
    !granted && (ticks[at] ?? !grants.some((grant) => isAmong(refused, grant)));
  const accept = () => {
    const grants = staged.requests.filter(isTicked).flatMap(({ grants }) => grants);
    return sender.send("action:extension.activate.v1", { name, accept: staged.id, grants });
  };
  return (
    <Allowed to="put" at={SETTINGS} otherwise="A version is waiting for the approval of an owner.">
      <div class="card asking">
        <Form
          class=""
          label="Waiting version"
          submits={staged.requests.some(isTicked) ? "Grant and accept" : "Accept"}
          done="The version is accepted."
          sender={sender}
          save={accept}
        >
          <h2>Version {versionName(staged)} is waiting for your approval</h2>
          <ul>
            {waits_for.map((sentence) => (
              <li key={sentence}>{plain(sentence)}</li>
            ))}
            {staged.schedules?.map((schedule) => (
              <li key={schedule}>It runs on the schedule {plain(schedule)}.</li>
            ))}
            {active && (
              <li class="soft">The current version stays active until you accept this one.</li>
            )}
          </ul>
          {staged.requests.map(
            (request, at) =>
              !request.granted && (
                <label key={at} class="check">
                  <input
                    type="checkbox"
                    checked={isTicked(request, at)}
                    onChange={(event) => setTicks({ ...ticks, [at]: event.currentTarget.checked })}
                  />
                  <RequestWords request={request} />
                </label>
              ),
          )}
          <VersionFacts version={staged} />
        </Form>
        <AskFirst
          words={["Discard…", "Discard it"]}
          isOff={sender.isBusy}
          confirm={() => sender.send("action:extension.discard.v1", { name })}
        >
          To get this version back, you must install it again.
        </AskFirst>
      </div>
    </Allowed>
  );
}
