import { Archive, type LucideIcon, Plug, Smartphone, UserPlus } from "lucide-preact";
import { Access, useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { useHolders, useYou } from "../../people.ts";
import { to } from "../../route.ts";
import type { House } from "../../types.ts";
import { EmblemLink } from "../emblem-link.tsx";

/** For the owner of a new house. A house is new until it has a backup or a second machine. */
export function FirstSteps({ now }: { now: House }) {
  const isNew = now.machines.length === 1 && now.last_backup == null;
  return useAccess().mayAdmit && isNew ? <RemainingSteps /> : null;
}

/** Offers a step only once the node has said that it is still to do. */
function RemainingSteps() {
  const passwords = useAnswer("query:password.list.v1").value?.passwords;
  const holders = useHolders().value;
  const inputs = useAnswer("query:mqtt.show.v1").value?.inputs;
  const lacksPhone = passwords?.every(({ camera }) => !camera);
  const you = useYou();
  const others = holders?.filter(({ key }) => key !== you?.key);
  const lacksFamily = others?.every(({ grants }) => !new Access({ grants }).mayConnect);
  const lacksDevices = inputs && Object.keys(inputs).length === 0;
  return (
    <section aria-label="First steps">
      <h2>First steps</h2>
      <ol class="first-steps">
        {lacksPhone && (
          <Step
            icon={Smartphone}
            href={to.connect}
            title="Connect your phone"
            why="Keep its camera roll here"
          />
        )}
        {lacksFamily && (
          <Step
            icon={UserPlus}
            href={to.people}
            title="Invite your family"
            why="Everyone gets a sign-in"
          />
        )}
        {lacksDevices && (
          <Step
            icon={Plug}
            href={to.devices}
            title="Add a plug or a sensor"
            why="See it in its room"
          />
        )}
        <Step
          icon={Archive}
          href={to.care}
          title="Set up a backup"
          why="In case this machine fails"
        />
      </ol>
    </section>
  );
}

interface StepProps {
  icon: LucideIcon;
  href: string;
  title: string;
  why: string;
}

function Step({ icon, href, title, why }: StepProps) {
  return (
    <li>
      <EmblemLink icon={icon} href={href} title={title}>
        <small>{why}</small>
      </EmblemLink>
    </li>
  );
}
