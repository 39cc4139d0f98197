import { plain } from "../../words.ts";
import { Command } from "../command.tsx";

/** Takes the place of a switch's buttons for those who lack the grant at its command topic. */
export function NotAllowed({ topic }: { topic: string }) {
  // A device chooses its own topic, and an owner will paste it into a shell.
  const quoted = `'${plain(topic).replace(/['\\]/g, "'\\$&'")}'`;
  return (
    <>
      <p>You may not switch this device. An owner can allow it under Details.</p>
      <details>
        <summary>How to allow it</summary>
        Under Details, an owner ticks “Everybody who lives here may switch it”. For one person only,
        an owner runs this command, with the name of your token as NAME:
        <Command>{`althing grant NAME sys/mqtt.publish --prefix ${quoted}`}</Command>
      </details>
    </>
  );
}
