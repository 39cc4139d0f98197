import { type Installation, useInstallation } from "../install.ts";
import { capital, plain } from "../words.ts";
import { Failure } from "./failure.tsx";

interface Props {
  names: string[];
  label: string;
  /** For items that never have to be built from source. */
  isReady?: boolean;
}

/** A button that installs bundled packages or models, and its progress. */
export function Install({ names, label, isReady = false }: Props) {
  const own = useInstallation(names);
  if (!own.isAllowed) return <p class="soft">An owner of the house can install this here.</p>;
  return (
    <>
      <div class="buttons">
        <button type="button" disabled={own.isBusy} onClick={own.begin}>
          {label}
        </button>
      </div>
      <Progress installation={{ ...own, builds: own.builds && !isReady }} />
    </>
  );
}

function Progress({ installation }: { installation: Installation }) {
  const { builds, isBusy, after, failure, sending } = installation;
  return (
    <div class="installing" aria-live="polite">
      {isBusy && (
        <p>
          <progress aria-label="Installation" />
          {after === null ? "Installing…" : `Installing ${plain(after)} first…`}{" "}
          {builds && "The first build takes a few minutes. "}
          You can close this page in the meantime.
        </p>
      )}
      {!isBusy && failure !== null && (
        <p class="problem">
          <b>The installation failed.</b> {capital(plain(failure))}
        </p>
      )}
      {!isBusy && builds && (
        <small>
          The node builds it from source. That takes a few minutes, and requires a Rust compiler and
          internet access on the node's machine.
        </small>
      )}
      <Failure sending={sending} />
    </div>
  );
}
