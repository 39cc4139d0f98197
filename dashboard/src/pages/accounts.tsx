import { Credentials } from "../components/accounts/credentials.tsx";
import { Mailboxes } from "../components/accounts/mailboxes.tsx";
import { Title } from "../components/title.tsx";

export function AccountsPage() {
  return (
    <div class="extensions accounts">
      <Title tab="Accounts">Accounts</Title>
      <p class="lead">
        The house logs in to these services for you. A secret goes only to the addresses that you
        named.
      </p>
      <Mailboxes />
      <Credentials />
    </div>
  );
}
