import { useCell } from "../../cell.ts";
import { identity } from "../../moving/identity.ts";
import { TRUST, useCertificateAddress } from "../warned.tsx";
import type { System } from "./systems.ts";

const UPLOAD_ONLY = "Set the app to upload only. To restore photos, use a computer's password.";

const STEPS: Record<System, string[]> = {
  iPhone: [
    "Install an app that uploads photos over WebDAV, such as PhotoSync. It may cost money.",
    "In PhotoSync's settings, choose Configure, then WebDAV. Enter the details above, and turn on Use SSL.",
    "Under Autotransfer, add a trigger. Allow access to all photos and to the local network.",
    UPLOAD_ONLY,
    "Send one photo, and check that it arrives in the camera folder.",
  ],
  Android: [
    "Install an app that uploads photos over WebDAV, such as FolderSync or PhotoSync. It may cost money.",
    "Add a WebDAV account with the details above.",
    "Choose the folder DCIM and a schedule. Exempt the app from battery saving.",
    UPLOAD_ONLY,
    "Send one photo, and check that it arrives in the camera folder.",
  ],
  macOS: [
    "In the Finder, choose Go, Connect to Server, and enter the address.",
    "Enter the user and the password, and let the keychain remember them.",
  ],
  Windows: [
    "Open Services, set WebClient to Automatic, and start it.",
    "In File Explorer, right-click This PC, and choose Map network drive.",
    "Enter the address, tick Connect using different credentials, and enter the user and the password.",
    "Windows refuses files over 50 MB. To allow 4 GB, open HKLM\\SYSTEM\\CurrentControlSet\\Services\\WebClient\\Parameters in the Registry Editor, set FileSizeLimitInBytes to ffffffff (hexadecimal), and restart.",
  ],
  GNOME: [
    "In Files, open Network or Other Locations, and enter the address.",
    "Enter the user and the password, and bookmark the folder.",
  ],
  KDE: [
    "In Dolphin, press Ctrl+L, and enter the address.",
    "Enter the user and the password, and add the folder to Places.",
  ],
};

const TRUST_ON_LINUX =
  "On Debian or Ubuntu, copy it to /usr/local/share/ca-certificates, and run “sudo update-ca-certificates”. On Fedora or Arch, run “sudo trust anchor althing.crt”.";

const TRUST_BY_SYSTEM: Record<System, string> = {
  ...TRUST,
  Windows:
    "Open it, choose Install Certificate and Local Machine, and place it in Trusted Root Certification Authorities.",
  GNOME: TRUST_ON_LINUX,
  KDE: TRUST_ON_LINUX,
};

export function SetupSteps({ system, isSecure }: { system: System; isSecure: boolean }) {
  return (
    <ol aria-label={`Steps for ${system}`}>
      {isSecure && <CertificateStep system={system} />}
      {STEPS[system].map((step) => (
        <li key={step}>{step}</li>
      ))}
    </ol>
  );
}

function CertificateStep({ system }: { system: System }) {
  const told = useCell(identity);
  const certificate = useCertificateAddress();
  // A page on plain HTTP has no identity, and assumes the usual case.
  if (told !== null && !told.is_self_made) return null;
  return (
    <li>
      Unless the device has it already,{" "}
      {system === "iPhone" || system === "macOS" ? (
        <a href={`${certificate}?format=mobileconfig`}>download the house's profile in Safari</a>
      ) : (
        <a href={certificate}>download the house's certificate</a>
      )}{" "}
      and install it there.
      <small>{TRUST_BY_SYSTEM[system]}</small>
    </li>
  );
}
