import { useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { AddPerson } from "../components/people/add-person.tsx";
import { Holders } from "../components/people/holders.tsx";
import { Invitations } from "../components/people/machines.tsx";
import { RemovableMachines } from "../components/people/removal.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { sharedFolder, useHolders } from "../people.ts";
import "../style/people.css";

export function PeoplePage() {
  const access = useAccess();
  const { value, error } = useHolders();
  // Asked before anyone presses Revoke, so that the warning is there at once.
  const automations = useAnswer("query:automation.list.v1").value?.automations ?? [];
  const [isAdding, setAdding] = useState(false);
  const all = value ?? [];
  const links = all.filter((holder) => sharedFolder(holder) !== null);
  return (
    <div class="people">
      <Title tab="People">People and machines</Title>
      <p class="lead">Everyone who has access to this house. You can revoke access at any time.</p>
      <h2>People</h2>
      <Problem error={error} />
      <Holders
        holders={all.filter((holder) => !links.includes(holder))}
        automations={automations}
      />
      {/* Only the form closes itself, because it may hold a link that is shown once. */}
      {access.mayAdmit && (
        <div class="buttons">
          <button type="button" aria-expanded={isAdding} onClick={() => setAdding(true)}>
            Add a person…
          </button>
        </div>
      )}
      {isAdding && <AddPerson others={all} close={() => setAdding(false)} />}
      <h2>Shared folders</h2>
      <Holders holders={links} />
      {value && links.length === 0 && (
        <p class="soft">No folder is shared. Open a folder, and press Share.</p>
      )}
      {access.may("member_invite") && (
        <>
          <h2>Machines</h2>
          <RemovableMachines />
          <Invitations />
        </>
      )}
    </div>
  );
}
