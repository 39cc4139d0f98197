import { useState } from "preact/hooks";
import { names, useAccess } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { AddPerson } from "../components/people/add-person.tsx";
import { Holders } from "../components/people/holders.tsx";
import { Links } from "../components/people/links.tsx";
import { Sharers } from "../components/people/sharers.tsx";
import { UnheldFolders } from "../components/people/unheld.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { useLinks } from "../links.ts";
import { type Holder, useHolders } from "../people.ts";
import "../style/people.css";

export function PeoplePage() {
  const access = useAccess();
  const { value, error } = useHolders();
  // Asked before anyone presses Revoke, so that the warning is there at once.
  const automations = useAnswer("query:automation.list.v1").value?.automations ?? [];
  const [isAdding, setAdding] = useState(false);
  const links = useLinks("/").value?.links;
  // A guest token that was given further rights is also listed as a person.
  const isOnlyLink = ({ name, grants }: Holder) =>
    links?.some((link) => link.token === name) &&
    grants.every((it) => ["present", "positions", "no_positions"].some((word) => names(it, word)));
  const people = (value ?? []).filter((holder) => !isOnlyLink(holder));
  return (
    <div class="people">
      <Title tab="People">People</Title>
      <p class="lead">Everyone who has access to this house. You can revoke access at any time.</p>
      <h2>People</h2>
      <Problem error={error} />
      <Holders holders={people} automations={automations} />
      {/* Only the form closes itself, because it may hold a link that is shown once. */}
      {access.mayAdmit && (
        <div class="buttons">
          <button type="button" aria-expanded={isAdding} onClick={() => setAdding(true)}>
            Add a person…
          </button>
        </div>
      )}
      {isAdding && <AddPerson close={() => setAdding(false)} />}
      {access.may("grant") && <UnheldFolders />}
      <h2>Shared links</h2>
      <Links links={links ?? []} />
      {links?.length === 0 && (
        <p class="soft">Nothing is shared. Open a folder, and press Share.</p>
      )}
      {access.may("grant") && <Sharers people={people} />}
    </div>
  );
}
