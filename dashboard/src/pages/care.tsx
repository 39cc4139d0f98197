import { Audit } from "../components/care/audit.tsx";
import { Backup } from "../components/care/backup.tsx";
import { Checks } from "../components/care/checks.tsx";
import { Title } from "../components/title.tsx";

export function CarePage() {
  return (
    <div class="extensions care">
      <Title tab="Care">Care</Title>
      <p class="lead">
        The last backup, the health of this machine, and the author of each change.
      </p>
      <Backup />
      <Checks />
      <Audit />
    </div>
  );
}
