import { Away, isDenied, Refusal } from "../api.ts";
import { to } from "../route.ts";
import { NotSent, type Sending, Unanswered } from "../send.ts";
import { plain } from "../words.ts";
import { Denied } from "./problem.tsx";
import { Reason } from "./reason.tsx";

/** Explains why a change failed, or that its outcome is unknown. */
export function Failure({ sending }: { sending: Sending<unknown> }) {
  if (sending.state !== "failed") return null;
  const { error, isBack } = sending;
  if (isDenied(error)) return <Denied error={error} />;
  if (error instanceof Unanswered) {
    return (
      <p class={isBack ? "soft" : "problem"}>
        <b>This may or may not have gone through.</b> {plain(error.message)}{" "}
        {isBack ? "The page is connected again: check" : "When the node is back, check"}{" "}
        <a href={to.log}>the log</a> before you send it again.
      </p>
    );
  }
  if (error instanceof NotSent || error instanceof Away) {
    return (
      <p class="problem">
        <b>Not sent.</b> The node is not responding. Send it again when the node is back.
      </p>
    );
  }
  const isFailure = error instanceof Refusal && error.kind === "guest-failed";
  return (
    <Reason message={error.message}>
      <b>{isFailure ? "Failed." : "Refused."}</b>
    </Reason>
  );
}
