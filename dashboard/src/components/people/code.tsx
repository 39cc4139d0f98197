import { useEffect, useRef, useState } from "preact/hooks";
import { type Code, newCode } from "../../codes.ts";
import { asError } from "../../live.ts";
import { usePhoneOrigin } from "../../members.ts";
import type { Person } from "../../people.ts";
import { count, isolated, plain } from "../../words.ts";
import { Command } from "../command.tsx";

interface Props {
  /** Whom it signs in. Undefined for the one who is signed in, until the node has said who that is. */
  person: Person | undefined;
  close: () => void;
}

/** Makes a sign-in code, and shows it until it is used or has expired. */
export function SignInCode(props: Props) {
  const [round, setRound] = useState(0);
  return <OneCode key={round} {...props} renew={() => setRound(round + 1)} />;
}

function OneCode({ person, close, renew }: Props & { renew: () => void }) {
  const other = person?.is_you === false ? person : undefined;
  const [code, setCode] = useState<Code | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  const newcomer = useNewDevice(person);
  const end = newcomer ? `Signed in: ${newcomer.name}.` : problem;
  const origin = usePhoneOrigin();
  const step =
    origin === null
      ? "Phones cannot reach this node, so enter this code in a browser on its own machine."
      : `Open ${origin ?? "this page"} on the other device, and enter this code.`;
  const card = useRef<HTMLElement>(null);
  useEffect(() => {
    card.current?.focus();
    newCode(other?.key).then(setCode, (error) => setProblem(`No code: ${asError(error).message}`));
  }, [other?.key]);
  useEffect(() => {
    if (code === null) return;
    const timer = setTimeout(() => setProblem("The code has expired."), code.ttl_seconds * 1_000);
    return () => clearTimeout(timer);
  }, [code]);
  return (
    <section ref={card} class="card secret sign-in-code" tabIndex={-1} aria-label="Sign-in code">
      <p aria-live="polite">{end === null ? step : plain(end)}</p>
      {end === null && code !== null && (
        <>
          <Command>{code.code}</Command>
          <small>
            It works once, within {count(code.ttl_seconds / 60, "minute")}. Whoever enters it is
            signed in as {other ? isolated(other.name) : "you"}, with access to private folders too.
          </small>
        </>
      )}
      <div class="buttons">
        <button type="button" onClick={close}>
          Done
        </button>
        {end !== null && (
          <button type="button" onClick={renew}>
            Show another code
          </button>
        )}
      </div>
    </section>
  );
}

/** A device of `person` that has signed in since the calling component appeared. */
function useNewDevice(person: Person | undefined) {
  const earlier = useRef<string[] | undefined>(undefined);
  earlier.current ??= person?.devices.map(({ key }) => key);
  return person?.devices.find(({ key }) => !earlier.current?.includes(key));
}
