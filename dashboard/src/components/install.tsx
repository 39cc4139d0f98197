import { type Installation, useInstallation } from "../install.ts";
import { capital, plain } from "../words.ts";
import { Failure } from "./failure.tsx";

interface Props {
  names: string[];
  label: string;
  /** For things that no binary has to build. */
  isReady?: boolean;
}

/** A button that installs shipped things, and the state of that work. */
export function Install({ names, label, isReady = false }: Props) {
  const own = useInstallation(names);
  if (!own.isAllowed) return <p class="soft">An owner of the realm can install this here.</p>;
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

export function Progress({ installation }: { installation: Installation }) {
  const { builds, isBusy, after, failure, sending } = installation;
  return (
    <div class="installing" aria-live="polite">
      {isBusy && (
        <p>
          <progress aria-label="The installation" />
          {after === null ? "The node installs it." : `The node first installs ${plain(after)}.`}{" "}
          {builds && "A first build takes some minutes. "}
          The installation needs no open page.
        </p>
      )}
      {!isBusy && failure !== null && (
        <p class="problem">
          <b>The installation has failed.</b> {capital(plain(failure))}
        </p>
      )}
      {!isBusy && builds && (
        <small>
          The node builds it from source. That takes some minutes, and needs a compiler for Rust and
          the internet on the node's machine.
        </small>
      )}
      <Failure sending={sending} />
    </div>
  );
}
