import { useCell } from "../cell.ts";
import { isKnownToMembers } from "../moving/addresses.ts";
import { identity } from "../moving/identity.ts";
import { reachesOthers } from "../moving/move.ts";
import { server } from "../moving/server.ts";

/** Where each system installs the downloaded certificate. */
export const TRUST = {
  Android: "Settings, Security, More, Install a certificate, CA certificate.",
  iPhone:
    "Settings, Profile Downloaded, Install. Then switch it on under General, About, Certificate Trust Settings.",
  macOS:
    "Open the profile and install it in System Settings. Then set the certificate to Always Trust in Keychain Access.",
};

export function useCertificateAddress(): string {
  const { origin } = useCell(server);
  const told = useCell(identity);
  return origin + (told === null || told.authority_id ? "/v1/authority" : "/v1/certificate");
}

/** How to trust the house's certificate. That ends the browser's warning, and lets the page move. */
export function Warned() {
  const told = useCell(identity);
  const certificate = useCertificateAddress();
  const isAlone = useCell(reachesOthers) === false;
  if (told?.is_self_made !== true) return null;
  const isStuck = isAlone && told.authority_id !== undefined && isKnownToMembers();
  return (
    <details class="warned">
      <summary>
        {isStuck
          ? "This device cannot reach the other machines yet"
          : "Does your browser warn about this page?"}
      </summary>
      <p>
        {isStuck
          ? "If this machine fails, the page can move to another one only if this device trusts the house's certificate. Without it, the browser may also warn about this page."
          : "The connection is encrypted. The browser warns because the house created its own certificate, and no authority that the browser knows has signed it."}
      </p>
      <p>
        To fix this, <a href={certificate}>download the certificate</a> and install it on this
        device. On Apple's devices, use Safari to{" "}
        <a href={`${certificate}?format=mobileconfig`}>download the profile</a> instead.
      </p>
      <dl>
        <dt>Android</dt>
        <dd>{TRUST.Android}</dd>
        <dt>iPhone and iPad</dt>
        <dd>{TRUST.iPhone}</dd>
        <dt>Mac</dt>
        <dd>{TRUST.macOS}</dd>
        <dt>Firefox</dt>
        <dd>Settings, Certificates, View Certificates, Authorities, Import.</dd>
        <dt>Chrome and Edge</dt>
        <dd>Settings, Privacy and security, Security, Manage certificates, Import.</dd>
      </dl>
      <p class="soft">
        The certificate can vouch for machines at home, and for the names of this house. It cannot
        vouch for any other site on the internet.
      </p>
    </details>
  );
}
