import { SETTINGS } from "../../access.ts";
import { type Extension, type GrantRequest, isAmong, type Permit } from "../../extensions.ts";
import { capital, plain } from "../../words.ts";
import { Allowed } from "../allowed.tsx";
import { useAction } from "./action.tsx";

/** The requests of the active version, and each grant that no granted request accounts for. */
export function Grants({
  extension,
  requests,
}: {
  extension: Extension;
  requests: GrantRequest[];
}) {
  const held = extension.grants.map(({ grant }) => grant);
  const explained = requests.flatMap(({ granted, grants }) => (granted ? grants : []));
  const others = extension.grants
    .filter(({ grant }) => !isAmong(explained, grant))
    .map(({ grant, words }) => ({ reason: "", words: [words], grants: [grant], granted: true }));
  const all = [...requests, ...others];
  return (
    <>
      <h2>Grants</h2>
      {all.length === 0 && <p class="soft">It has no grants, and asks for none.</p>}
      <ul class="list padded" aria-label="Grants">
        {all.map((request) => (
          <Item
            key={`${request.words} ${request.reason}`}
            name={extension.name}
            request={request}
            own={ownGrants(request, requests, held)}
          />
        ))}
      </ul>
    </>
  );
}

/** The grants that "Revoke" takes. A grant that another request shares stays, unless all are shared. */
function ownGrants(request: GrantRequest, requests: GrantRequest[], held: Permit[]): Permit[] {
  const shared = requests.flatMap((other) =>
    other !== request && other.granted ? other.grants : [],
  );
  const all = request.grants.filter((grant) => isAmong(held, grant));
  const own = all.filter((grant) => !isAmong(shared, grant));
  return own.length > 0 ? own : all;
}

function Item({ name, request, own }: { name: string; request: GrantRequest; own: Permit[] }) {
  const { act, isBusy, outcome } = useAction();
  const { granted } = request;
  const grants = granted ? own : request.grants;
  const verb = granted ? "revoke" : "grant";
  return (
    <li>
      <div class="apart">
        <p>
          {!granted && <b class="attention">Not granted: </b>}
          <RequestWords request={request} />
          {granted && own.length === 0 && <small>A wider grant covers this request.</small>}
        </p>
        {grants.length > 0 && (
          <Allowed to="put" at={SETTINGS}>
            <button
              type="button"
              disabled={isBusy}
              aria-label={`${capital(verb)}: ${plain(request.words.join("; "))}`}
              onClick={() => act(`action:extension.${verb}.v1`, { name, grants })}
            >
              {capital(verb)}
            </button>
          </Allowed>
        )}
      </div>
      {outcome}
    </li>
  );
}

/** The node's words come first, because an author may give any reason. */
export function RequestWords({ request: { words, reason } }: { request: GrantRequest }) {
  return (
    <span class="request">
      {capital(plain(words.join("; ")))}
      {reason !== "" && <small>Its author says: “{plain(reason)}”</small>}
    </span>
  );
}
