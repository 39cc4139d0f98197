import { useState } from "preact/hooks";
import { Access } from "../../access.ts";
import type { Holder } from "../../people.ts";
import { useSender } from "../../send.ts";
import { useTitles } from "../../titles/store.ts";
import { plain } from "../../words.ts";
import { PathField } from "../capsules/path-field.tsx";
import { Form } from "../form.tsx";
import { Revocable } from "./revocable.tsx";

/** Lists the members who may make links, and lets an owner add one. */
export function Sharers({ people }: { people: Holder[] }) {
  const titles = useTitles();
  const [isAdding, setAdding] = useState(false);
  const members = people.filter((it) => !it.has_ended && !new Access(it).may("grant"));
  if (members.length === 0) return null;
  return (
    <>
      <h2>Who else can share</h2>
      <ul class="list padded">
        {members.flatMap((member) =>
          new Access(member).sharing.map(({ id, prefix, subject, method }) => (
            <Revocable
              key={`${member.key} ${id}`}
              // Revoking a role's grant, or one with further methods, would take more than this line says.
              isAllowed={subject === `key:${member.key}` && method === "share"}
              revoke={(send) => send("action:grant.revoke.v1", { id })}
              warning={<p>Their links to these files stop working too.</p>}
            >
              <b>{titles.person(member.key, member.name)}</b>
              <small>Can share the files in {plain(prefix || "/")}</small>
            </Revocable>
          )),
        )}
      </ul>
      <div class="buttons">
        <button type="button" aria-expanded={isAdding} onClick={() => setAdding(!isAdding)}>
          Let someone share…
        </button>
      </div>
      {isAdding && <AllowForm members={members} close={() => setAdding(false)} />}
    </>
  );
}

function AllowForm({ members, close }: { members: Holder[]; close: () => void }) {
  const titles = useTitles();
  const [key, setKey] = useState(members[0]?.key);
  const [folder, setFolder] = useState("");
  const sender = useSender();
  const allow = async () => {
    const prefix = `/${folder.trim().replace(/^\/|\/$/g, "")}`;
    const member = members.find((it) => it.key === key);
    const endsUs = member?.ends_us ?? 0;
    // With a second grant, revoking one would leave the permission.
    const exists =
      member &&
      new Access(member).sharing.some(
        (it) => it.prefix === prefix && (it.expires_us ?? 0) === endsUs,
      );
    if (exists) return true;
    return sender.send("action:grant.add.v1", {
      subject: `key:${key}`,
      program: "sys",
      method: "share",
      prefix,
      expires_us: endsUs,
    });
  };
  return (
    <Form
      label="Let someone share"
      submits="Allow sharing"
      done="They can share now."
      sender={sender}
      save={allow}
      close={close}
      isOff={folder.trim() === ""}
    >
      <label class="field">
        <span>Who</span>
        <select value={key} onChange={(event) => setKey(event.currentTarget.value)}>
          {members.map((member) => (
            <option key={member.key} value={member.key}>
              {titles.person(member.key, member.name)}
            </option>
          ))}
        </select>
      </label>
      <PathField label="Folder, like /photos/ben" value={folder} onInput={setFolder} />
      <p class="soft">They can make links to all files in it that they can open.</p>
    </Form>
  );
}
