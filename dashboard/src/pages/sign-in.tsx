import { useEffect, useRef, useState } from "preact/hooks";
import { useCell } from "../cell.ts";
import { Command } from "../components/command.tsx";
import { Warned } from "../components/warned.tsx";
import { route } from "../route.ts";
import { refusal, signIn, tokenIn } from "../session.ts";

export function SignInPage() {
  const why = useCell(refusal);
  const isForApp = useCell(route).page === "open-app";
  const field = useRef<HTMLInputElement>(null);
  const [text, setText] = useState("");
  useEffect(() => {
    document.title = "Sign in · Althing";
    field.current?.focus();
  }, []);
  const submit = (event: Event) => {
    event.preventDefault();
    signIn(tokenIn(text));
  };
  const elsewhere = otherNode(text);
  return (
    <main class="sign-in">
      <h1>Sign in</h1>
      {why !== null && (
        <p class="problem" role="alert">
          {why}
        </p>
      )}
      {isForApp && <p>The app opens as soon as you are signed in.</p>}
      <Way />
      <form onSubmit={submit}>
        <label class="field">
          <span>Or paste the address, or a token</span>
          <input
            ref={field}
            type="password"
            autocomplete="off"
            required
            value={text}
            onInput={(event) => setText(event.currentTarget.value)}
          />
        </label>
        {elsewhere !== null && (
          <p class="hint">This address belongs to another node, {elsewhere}. Open it directly.</p>
        )}
        <button type="submit">Sign in</button>
      </form>
      <Warned />
    </main>
  );
}

/** How to sign in. The address from `althing page` has full access, so it is only for the node's own machine. */
function Way() {
  if (["localhost", "127.0.0.1", "[::1]"].includes(location.hostname)) {
    return (
      <>
        <p>
          On the machine that this node runs on, this command prints an address that signs you in:
        </p>
        <Command>althing page</Command>
      </>
    );
  }
  return (
    <>
      <p>
        On the machine that this node runs on, this command shows a code for this device to scan:
      </p>
      <Command>althing token new phone --role household --qr</Command>
    </>
  );
}

/** The host in a pasted address, when it is not the one of this page. */
function otherNode(text: string): string | null {
  if (!URL.canParse(text.trim())) return null;
  const { host, port } = new URL(text.trim());
  return port === location.port ? null : host;
}
