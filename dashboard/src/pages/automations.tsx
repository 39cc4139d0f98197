import { Workflow } from "lucide-preact";
import { useState } from "preact/hooks";
import { useAnswer } from "../answer.ts";
import { newDraft } from "../automations/draft.ts";
import { sayerOf, useDevices } from "../automations/offers.ts";
import { Allowed } from "../components/allowed.tsx";
import { AutomationForm } from "../components/automations/form.tsx";
import { AutomationState } from "../components/automations/parts.tsx";
import { TakeOver } from "../components/automations/take-over.tsx";
import { Broker } from "../components/broker.tsx";
import { Empty } from "../components/empty.tsx";
import { Problem } from "../components/problem.tsx";
import { Title } from "../components/title.tsx";
import { go, type Route, to } from "../route.ts";
import { AutomationPage } from "./automation.tsx";
import { DevicePage } from "./device.tsx";

/** The pages of this part load together. */
export function Automations({ here }: { here: Route }) {
  if (here.page === "automation") return <AutomationPage name={here.name} />;
  if (here.page === "device") return <DevicePage name={here.name} />;
  if (here.page === "new-automation") return <NewAutomationPage series={here.series} />;
  return <AutomationsPage />;
}

function useAutomations() {
  return useAnswer("query:automation.list.v1");
}

function AutomationsPage() {
  const { value, error } = useAutomations();
  const isEmpty = value?.automations.length === 0;
  const devices = useDevices();
  return (
    <div class="automations">
      <Title tab="Automations">Automations</Title>
      <p class="lead">An automation reacts to a sensor, a time of day or a problem in the house.</p>
      <Problem error={error} />
      {isEmpty && <NoAutomations />}
      {!isEmpty && (value ?? error) && (
        <Allowed to="automation">
          <p class="more">
            <a class="button" href={to.newAutomation()}>
              Create an automation
            </a>
          </p>
        </Allowed>
      )}
      <ul class="list padded">
        {value?.automations.map(({ rule, state, sentence, failure, denied, deaf }) => (
          <li key={rule.name}>
            <div class="apart">
              <a href={to.automation(rule.name)}>{devices.titles.automation(rule.name)}</a>
              <AutomationState state={state} />
            </div>
            <small>{sayerOf(rule, devices)(sentence)}</small>
            {denied && (
              <>
                <small class="attention">
                  It can no longer switch: its author has lost the right to run it.
                </small>
                <TakeOver rule={rule} />
              </>
            )}
            {deaf && <small class="attention">{sayerOf(rule, devices)(deaf)}</small>}
            {failure && <small class="attention">{sayerOf(rule, devices)(failure)}</small>}
          </li>
        ))}
      </ul>
    </div>
  );
}

function NoAutomations() {
  return (
    <Empty icon={Workflow} title="No automations yet">
      <p>
        For example: when the cellar's humidity is above 65 % for 5 minutes, switch the plug on;
        below 55 %, switch it off.
      </p>
      <Allowed to="automation" otherwise="An owner can create one.">
        <a class="button first" href={to.newAutomation()}>
          Create an automation
        </a>
      </Allowed>
    </Empty>
  );
}

function NewAutomationPage({ series }: { series: string }) {
  const { value } = useAutomations();
  const [isOpen, setOpen] = useState(false);
  return (
    <div class="automations">
      <p class="path">
        <a href={to.automations}>Automations</a>
      </p>
      <Title tab="New automation">New automation</Title>
      <Allowed to="automation" otherwise="You may not create automations.">
        <AutomationForm
          first={newDraft(series)}
          taken={value?.automations.map(({ rule }) => rule.name) ?? []}
          done={(name) => go(to.automation(name))}
        />
      </Allowed>
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>Is a plug or a sensor missing?</summary>
        {isOpen && <Broker />}
      </details>
    </div>
  );
}
