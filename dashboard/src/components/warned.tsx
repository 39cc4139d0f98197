import { useEffect, useState } from "preact/hooks";

/** The answer of `/v1/identity`, which needs no token. */
interface Identity {
  is_self_made?: boolean;
}

/** How to end the browser's warning of a certificate that the node made itself. */
export function Warned() {
  const [isWarned, setWarned] = useState(false);
  useEffect(() => {
    if (location.protocol !== "https:") return;
    // Without an answer there is nothing to explain: the page says elsewhere that the node is offline.
    fetch("/v1/identity")
      .then((response) => response.json())
      .then((identity: Identity) => setWarned(identity.is_self_made === true))
      .catch(() => setWarned(false));
  }, []);
  if (!isWarned) return null;
  return (
    <details class="warned">
      <summary>Does your browser warn about this page?</summary>
      <p>
        The connection is encrypted. The browser warns because this node created its own
        certificate, and no authority that the browser knows has signed it.
      </p>
      <p>
        To stop the warning, <a href="/v1/certificate">download the certificate</a> and install it
        on this device:
      </p>
      <dl>
        <dt>Android</dt>
        <dd>Settings, Security, More, Install a certificate, CA certificate.</dd>
        <dt>iPhone and iPad</dt>
        <dd>
          Open the file and install the profile in the settings. Then switch it on under General,
          About, Certificate Trust Settings.
        </dd>
        <dt>Firefox</dt>
        <dd>Settings, Certificates, View Certificates, Authorities, Import.</dd>
        <dt>Chrome and Edge</dt>
        <dd>Settings, Privacy and security, Security, Manage certificates, Import.</dd>
      </dl>
      <p class="soft">
        The certificate can vouch for machines at home, and for the names of this node. It cannot
        vouch for any other site on the internet.
      </p>
    </details>
  );
}
