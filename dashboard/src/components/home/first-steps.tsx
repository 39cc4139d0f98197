import { Archive, Plug, Smartphone, UserPlus } from "lucide-preact";
import { useAccess } from "../../access.ts";
import { to } from "../../route.ts";
import type { House } from "../../types.ts";

const STEPS = [
  {
    Icon: Smartphone,
    href: to.connect,
    title: "Connect your phone",
    why: "Keep its camera roll here",
  },
  { Icon: UserPlus, href: to.people, title: "Invite your family", why: "Everyone gets a sign-in" },
  { Icon: Plug, href: to.devices, title: "Add a plug or a sensor", why: "See it in its room" },
  { Icon: Archive, href: to.care, title: "Set up a backup", why: "In case this machine fails" },
];

/** For the owner of a new house. A house is new until it has a backup or a second machine. */
export function FirstSteps({ now }: { now: House }) {
  const isNew = now.machines.length === 1 && now.last_backup == null;
  if (!useAccess().mayAdmit || !isNew) return null;
  return (
    <section aria-label="First steps">
      <h2>First steps</h2>
      <ol class="first-steps">
        {STEPS.map(({ Icon, href, title, why }) => (
          <li key={href}>
            <a class="emblem-row" href={href}>
              <span class="emblem lit">
                <Icon aria-hidden="true" size={20} />
              </span>
              <b>{title}</b>
              <small>{why}</small>
            </a>
          </li>
        ))}
      </ol>
    </section>
  );
}
