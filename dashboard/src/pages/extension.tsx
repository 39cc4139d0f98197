import { SETTINGS } from "../access.ts";
import { isKind } from "../api.ts";
import { Allowed } from "../components/allowed.tsx";
import { announce } from "../components/announcement.tsx";
import { AppFacts } from "../components/apps/facts.tsx";
import { Webhooks } from "../components/apps/webhooks.tsx";
import { AskFirst } from "../components/ask-first.tsx";
import { Command } from "../components/command.tsx";
import { useAction } from "../components/extensions/action.tsx";
import { Grants } from "../components/extensions/grants.tsx";
import { Instances } from "../components/extensions/instances.tsx";
import { Journal, Lines } from "../components/extensions/journal.tsx";
import { Settings } from "../components/extensions/settings.tsx";
import { Staged } from "../components/extensions/staged.tsx";
import { VersionFacts } from "../components/extensions/version.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { type Extension, STATES, useExtension, type Version, versionName } from "../extensions.ts";
import { to } from "../route.ts";
import { count, plain } from "../words.ts";

export function ExtensionPage({ name }: { name: string }) {
  const { value, error } = useExtension(name);
  const isMissing = isKind(error, "not-found");
  return (
    <div class="extensions">
      <p class="crumbs">
        <span>
          <a href={to.extensions}>Extensions</a>
        </span>
      </p>
      <Title tab={plain(name)}>{plain(name)}</Title>
      {isMissing ? <p class="lead">No extension has this name.</p> : <Problem error={error} />}
      {value && !isMissing && <Parts extension={value} />}
    </div>
  );
}

function Parts({ extension }: { extension: Extension }) {
  const { name, active, staged, settings } = extension;
  return (
    <>
      <p class="lead">{plain((active ?? staged)?.description ?? "")}</p>
      {active && <State extension={extension} active={active} />}
      {staged && <Staged key={staged.id} extension={extension} staged={staged} />}
      {active && (
        <>
          {active.http && <AppFacts extension={extension} />}
          {active.http && (
            <Allowed to="put" at={SETTINGS}>
              <Webhooks app={name} paths={active.http.hooks ?? []} />
            </Allowed>
          )}
          <Grants extension={extension} requests={active.requests} />
          {Object.keys(settings).length > 0 && <Settings name={name} settings={settings} />}
          <Journal name={name} />
          <Lines name={name} />
          <VersionFacts version={active} />
        </>
      )}
    </>
  );
}

function State({ extension, active }: { extension: Extension; active: Version }) {
  const { name, state, trouble, skipped } = extension;
  const { act, isBusy, outcome } = useAction();
  const [dot, words] = STATES[state];
  const isOff = state === "disabled";
  const remove = async () => {
    if (!(await act("action:extension.remove.v1", { name }))) return;
    announce("The extension is removed.");
    location.hash = to.extensions;
  };
  return (
    <section class="card" aria-label="State">
      <div class="apart wraps">
        <b class={`dot ${dot}`} role="status">
          Version {versionName(active)} {words}.
        </b>
        <Allowed
          to="put"
          at={SETTINGS}
          otherwise="Only an owner of the realm may change extensions."
        >
          <div class="buttons">
            <button
              type="button"
              disabled={isBusy || isOff}
              onClick={() => act("action:extension.reload.v1", { name }, "Reloaded.")}
            >
              Reload
            </button>
            <button
              type="button"
              disabled={isBusy}
              onClick={() =>
                act(isOff ? "action:extension.enable.v1" : "action:extension.disable.v1", { name })
              }
            >
              {isOff ? "Enable" : "Disable"}
            </button>
          </div>
        </Allowed>
      </div>
      {state === "running" && active.http && (
        <p class="soft">Every member serves this app, whichever one handles its events.</p>
      )}
      {!isOff && <Instances instances={extension.instances} />}
      {trouble !== null && <p class="problem">{plain(trouble)}</p>}
      {state === "failing" && (
        <p class="soft">Its events are queued, and the nodes keep retrying.</p>
      )}
      {isOff && <p class="soft">Its events are queued until you enable it.</p>}
      {isOff && active.http && <p class="soft">Visitors and webhooks are turned away.</p>}
      {skipped > 0 && (
        <p class="attention">
          It has skipped {count(skipped, "event")}. Look for the reason in its log lines, then
          reload it.
        </p>
      )}
      {extension.needs_rekey && (
        <>
          <p class="attention">
            Its grants did not move when the realm keys were rotated. This command moves them:
          </p>
          <Command>althing extension rekey</Command>
        </>
      )}
      {isOff && (
        <Allowed to="put" at={SETTINGS}>
          <AskFirst words={["Remove…", "Remove it"]} isOff={isBusy} confirm={remove}>
            Its versions, permissions and own credentials are deleted, and its open jobs are
            cancelled. Its files and stored data stay.
          </AskFirst>
        </Allowed>
      )}
      {outcome}
    </section>
  );
}
