import { Audit } from "../components/care/audit.tsx";
import { Backup } from "../components/care/backup.tsx";
import { BringBack } from "../components/care/bring-back.tsx";
import { Checks } from "../components/care/checks.tsx";
import { lazy } from "../components/lazy.tsx";
import { Title } from "../components/title.tsx";

const Notices = lazy(() => import("../components/care/notices.tsx").then((it) => it.Notices));

export function CarePage() {
  return (
    <div class="extensions care">
      <Title tab="Care">Care</Title>
      <p class="lead">
        Backups, notices, the health of this machine, and the author of each change.
      </p>
      <Backup />
      <BringBack />
      <Notices />
      <Checks />
      <Audit />
    </div>
  );
}
