import { useEffect, useRef, useState } from "preact/hooks";
import { isKind } from "../api.ts";
import { useCell } from "../cell.ts";
import { isCode, redeem } from "../codes.ts";
import { Command } from "../components/command.tsx";
import { Warned } from "../components/warned.tsx";
import { asError } from "../live.ts";
import { route } from "../route.ts";
import { ended, refusal, signIn, tokenIn } from "../session.ts";
import { TITLE_CHARS_MAX } from "../titles/titles.ts";
import { plain } from "../words.ts";
import "../style/sign-in.css";

export function SignInPage() {
  const why = useCell(refusal);
  const what = useCell(ended);
  const [livesHere, setLivesHere] = useState(false);
  const isForApp = useCell(route).page === "open-app";
  useEffect(() => {
    document.title = "Sign in · Althing";
  }, []);
  if (what === "link" && !livesHere && why === null)
    return <EndedLink next={() => setLivesHere(true)} />;
  return (
    <main class="sign-in">
      {what === "sign-in" ? <SignedOut /> : <Welcome />}
      {why !== null && (
        <p class="problem" role="alert">
          {why}
        </p>
      )}
      {isForApp && <p>The app opens as soon as you are signed in.</p>}
      <Form />
      <Help />
      <Warned />
    </main>
  );
}

function Welcome() {
  return (
    <>
      <h1>Sign in</h1>
      <p>
        {matchMedia("(display-mode: standalone)").matches
          ? "Welcome. This icon has its own sign-in, apart from your browser's. A short code lets you in."
          : "Welcome. Whether this device is new or has forgotten you, a short code lets you in."}
      </p>
    </>
  );
}

function SignedOut() {
  return (
    <>
      <h1>Sign in again</h1>
      <p role="alert">
        This device's sign-in no longer works. It may have expired or been revoked.
      </p>
    </>
  );
}

/** A guest has no use for the form. The button is for a member whose first link has ended unused. */
function EndedLink({ next }: { next: () => void }) {
  return (
    <main class="sign-in">
      <h1>This link no longer works</h1>
      <p role="alert">
        It may have expired or been revoked. If someone shared files with you, ask them for a new
        link.
      </p>
      <div class="buttons">
        <button type="button" class="quiet" onClick={next}>
          I live here
        </button>
      </div>
    </main>
  );
}

function Form() {
  const field = useRef<HTMLInputElement>(null);
  const [code, setCode] = useState("");
  const [pasted, setPasted] = useState("");
  const [device, setDevice] = useState("");
  const [isWaiting, setWaiting] = useState(false);
  useEffect(() => field.current?.focus(), []);
  const submit = async (event: Event) => {
    event.preventDefault();
    // People paste a link or a code into whichever field has the focus.
    const given = code || pasted;
    if (given.includes("althing_") || (code === "" && !isCode(pasted)))
      return signIn(tokenIn(given));
    refusal.value = null;
    setWaiting(true);
    try {
      signIn(await redeem(given.trim(), device.trim() || usualName()));
    } catch (error) {
      refusal.value = isKind(error, "denied")
        ? "That code did not work. Check the letters, or get a new one: a code works once, for a few minutes."
        : `Not signed in: ${plain(asError(error).message)}`;
      setWaiting(false);
    }
  };
  const elsewhere = otherNode(code || pasted);
  return (
    <form class="card" onSubmit={submit}>
      <label class="field">
        <span>Your code</span>
        <input
          ref={field}
          class="code"
          placeholder="xxxx-xxxx-xxxx"
          autocomplete="one-time-code"
          autocapitalize="none"
          spellcheck={false}
          required={pasted === ""}
          value={code}
          onInput={(event) => {
            setCode(event.currentTarget.value);
            setPasted("");
          }}
        />
      </label>
      {code !== "" && (
        <label class="field">
          <span>What to call this device</span>
          <input
            dir="auto"
            maxLength={TITLE_CHARS_MAX}
            placeholder={usualName()}
            value={device}
            onInput={(event) => setDevice(event.currentTarget.value)}
          />
        </label>
      )}
      <label class="field">
        <span>Or paste the address, or a token</span>
        <input
          type="password"
          autocomplete="off"
          value={pasted}
          onInput={(event) => {
            setPasted(event.currentTarget.value);
            setCode("");
          }}
        />
      </label>
      {elsewhere !== null && (
        <p class="hint">This address belongs to another node, {elsewhere}. Open it directly.</p>
      )}
      <button type="submit" disabled={isWaiting}>
        Sign in
      </button>
    </form>
  );
}

function usualName(): string {
  return matchMedia("(pointer: coarse)").matches ? "Phone or tablet" : "Computer";
}

function Help() {
  // The address from `althing page` has full access, so it is only for the node's own machine.
  const isOnNode = ["localhost", "127.0.0.1", "[::1]"].includes(location.hostname);
  return (
    <>
      <h2>Where do I get a code?</h2>
      <p>
        If you are signed in somewhere else, open <b>Phones and computers</b> there, and press{" "}
        <b>Show a code</b>.
      </p>
      <p>
        Or ask whoever looks after the house. Under <b>People</b>, they can show your code, or{" "}
        <b>Add a person</b> if you are new.
      </p>
      {isOnNode && (
        <>
          <p>If this is your machine, this command prints an address that signs you in:</p>
          <Command>althing page</Command>
        </>
      )}
    </>
  );
}

/** The host in a pasted address, when it is not the one of this page. */
function otherNode(text: string): string | null {
  try {
    const { host, port } = new URL(text.trim());
    return port === location.port ? null : host;
  } catch {
    return null;
  }
}
