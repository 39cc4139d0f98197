// An IMAP server on loopback, with one user and one email in each folder.

import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { createInterface } from "node:readline";
import type { TestContext } from "node:test";

const FOLDERS = ['"Receipts"', '"Bills"'];

function answer(command: string, tag: string, folder: string): string {
  const done = `${tag} OK done`;
  const mail = `Subject: From ${folder}\r\n\r\nHello`;
  if (command.startsWith("LOGIN")) {
    return command === 'LOGIN "anna" "sesame"' ? done : `${tag} NO wrong password`;
  }
  if (command.startsWith("EXAMINE")) {
    const state = "* 1 EXISTS\r\n* OK [UIDVALIDITY 1] ok\r\n* OK [UIDNEXT 2] ok";
    return FOLDERS.includes(folder) ? `${state}\r\n${done}` : `${tag} NO no such folder`;
  }
  if (command.startsWith("UID FETCH")) {
    const body = command.includes("BODY") ? ` BODY[] {${mail.length}}\r\n${mail}` : "";
    return `* 1 FETCH (UID 1 RFC822.SIZE ${mail.length}${body})\r\n${done}`;
  }
  return command === "CAPABILITY" ? `* CAPABILITY IMAP4rev1\r\n${done}` : done;
}

/** Starts the server for the length of a test, and gives its address. */
export async function imapServer(t: TestContext): Promise<string> {
  const server = createServer((socket) => {
    let folder = "";
    t.after(() => socket.destroy());
    socket.write("* OK ready\r\n");
    const lines = createInterface({ input: socket }).on("error", () => socket.destroy());
    lines.on("line", (line) => {
      const [tag = "", ...words] = line.split(" ");
      if (words[0] === "EXAMINE") folder = words[1] ?? "";
      socket.write(`${answer(words.join(" "), tag, folder)}\r\n`);
    });
  });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `imap://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
