import { Audit } from "../components/care/audit.tsx";
import { Backup } from "../components/care/backup.tsx";
import { Checks } from "../components/care/checks.tsx";
import { Restoring } from "../components/care/restoring.tsx";
import { later } from "../components/lazy.tsx";
import { Title } from "../components/title.tsx";

const Notices = later("Notices");

export function CarePage() {
  return (
    <div class="extensions care">
      <Title tab="Care">Care</Title>
      <p class="lead">Backups, notifications, the health of this machine, and who changed what.</p>
      <Backup />
      <Restoring />
      <Notices />
      <Checks />
      <Audit />
    </div>
  );
}
