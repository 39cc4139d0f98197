import { useEffect, useState } from "preact/hooks";
import { SETTINGS, useAccess } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { Away, call } from "../api.ts";
import { allowBounce } from "../bounces.ts";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { asError } from "../live.ts";
import { server } from "../moving/server.ts";
import { type AppVisit, to } from "../route.ts";
import { plain } from "../words.ts";

const LOOPING =
  "The app keeps asking you to sign in. Allow cookies for its address, then try again.";
const SILENT = "The app's address is not responding. Wait a minute, then try again.";
const NO_ANSWER = "The app did not open, because the node is not responding.";

/** Trades the token for a sign-in address of the app, and goes there. */
export function OpenAppPage({ visit }: { visit: AppVisit }) {
  const { error, retry } = useOpening(visit);
  const name = plain(visit.name);
  return (
    <>
      <Title tab={name}>{error ? `Could not open ${name}` : `Opening ${name}…`}</Title>
      {error && (
        <div class="card">
          <Obstacle name={visit.name} error={error} />
          <div class="buttons">
            <button type="button" onClick={retry}>
              Try again
            </button>
            <a href={to.apps}>See your apps</a>
          </div>
        </div>
      )}
    </>
  );
}

function Obstacle({ name, error }: { name: string; error: Error }) {
  const app = useAnswer("query:app.list.v1").value?.apps.find((it) => it.name === name);
  const isOwner = useAccess().may("put", SETTINGS);
  if (!app?.is_disabled) return <Problem error={error} />;
  return (
    <p>
      This app is disabled.{" "}
      {isOwner ? (
        <a href={to.extension(name)}>Enable it under Extensions.</a>
      ) : (
        "An owner can enable it."
      )}
    </p>
  );
}

async function requestTicket({ name, path, state, needsSpare }: AppVisit) {
  // An action is sent only once, so a query first finds a member that lives and has a leader.
  await call("query:app.list.v1", {}, "linearizable");
  // If the page had to move, the app's name probably leads to the dead machine too. A state proves that it does not.
  const spare = state === null && (needsSpare || !server.value.isOwnOrigin);
  return call("action:app.open.v1", { name, origin: location.origin, path, state, spare });
}

function useOpening({ name, path, state, needsSpare }: AppVisit) {
  const [error, setError] = useState<Error | null>(null);
  const [retries, setRetries] = useState(0);
  useEffect(() => {
    if (retries === 0 && (state !== null || needsSpare) && !allowBounce(name)) {
      setError(new Error(needsSpare ? SILENT : LOOPING));
      return;
    }
    let hasLeft = false;
    setError(null);
    requestTicket({ name, path, state, needsSpare }).then(
      ({ url }) => {
        // If this step stayed in the history, Back would lead into the app again.
        if (!hasLeft) location.replace(url);
      },
      (failure) => setError(failure instanceof Away ? new Error(NO_ANSWER) : asError(failure)),
    );
    return () => {
      hasLeft = true;
    };
  }, [name, path, state, needsSpare, retries]);
  return { error, retry: () => setRetries(retries + 1) };
}
