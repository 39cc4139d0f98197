import { useEffect, useRef, useState } from "preact/hooks";
import { type Code, newCode } from "../../codes.ts";
import { asError } from "../../live.ts";
import { usePhoneOrigin } from "../../members.ts";
import { count, plain } from "../../words.ts";
import { Command } from "../command.tsx";

interface Props {
  /** Default: the person who is signed in. */
  person?: { key: string; title: string };
  close: () => void;
}

/** Makes a sign-in code, and shows it until it expires. */
export function SignInCode({ person, close }: Props) {
  const [code, setCode] = useState<Code | null>(null);
  const [problem, setProblem] = useState<string | null>(null);
  const origin = usePhoneOrigin();
  const step =
    origin === null
      ? "Phones cannot reach this node, so enter this code in a browser on its own machine."
      : `Open ${origin ?? "this page"} on the other device, and enter this code.`;
  const card = useRef<HTMLElement>(null);
  useEffect(() => {
    card.current?.focus();
    newCode(person?.key).then(setCode, (error) => setProblem(`No code: ${asError(error).message}`));
  }, [person?.key]);
  useEffect(() => {
    if (code === null) return;
    const timer = setTimeout(() => setProblem("The code has expired."), code.ttl_seconds * 1_000);
    return () => clearTimeout(timer);
  }, [code]);
  return (
    <section ref={card} class="card secret sign-in-code" tabIndex={-1} aria-label="Sign-in code">
      <p aria-live="polite">{problem === null ? step : plain(problem)}</p>
      {problem === null && code !== null && (
        <>
          <Command>{code.code}</Command>
          <small>
            It works once, within {count(code.ttl_seconds / 60, "minute")}. Whoever enters it is
            signed in as {person?.title ?? "you"}, with access to private folders too.
          </small>
        </>
      )}
      <div class="buttons">
        <button type="button" onClick={close}>
          Done
        </button>
      </div>
    </section>
  );
}
