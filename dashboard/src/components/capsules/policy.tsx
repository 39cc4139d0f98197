import type { Policy, Publisher, Transform } from "../../capsules/types.ts";
import { plain } from "../../words.ts";

interface Props {
  policy: Policy;
  /** Undefined if the trusted publishers are not known. */
  trusted?: Publisher[] | undefined;
}

/** A policy in words, in the order in which bytes meet its parts. */
export function PolicyWords({ policy, trusted }: Props) {
  const chain = (trigger: Transform["trigger"]) => {
    const steps = policy.transform.filter((transform) => transform.trigger === trigger);
    if (steps.length === 0) return "The content is not changed.";
    return steps.map((step, at) => (
      <p key={at}>
        {at > 0 && "Then "}
        <b>{plain(step.name)}</b> runs{argumentsOf(step)}. <Signer step={step} trusted={trusted} />
      </p>
    ));
  };
  return (
    <dl class="facts">
      <dt>On write</dt>
      <dd>{chain("on-write")}</dd>
      <dt>On disk</dt>
      <dd>{storageOf(policy)}</dd>
      {policy.placement && (
        <>
          <dt>Placement</dt>
          <dd>
            The program <b>{plain(policy.placement.program)}</b> decides
            {argumentsOf(policy.placement)}.
          </dd>
        </>
      )}
      <dt>On read</dt>
      <dd>{chain("on-read")}</dd>
      {policy.trash && (
        <>
          <dt>Trash</dt>
          <dd>{plain(policy.trash)}</dd>
        </>
      )}
      {policy.read_papers === false && (
        <>
          <dt>Papers</dt>
          <dd>They are not read for the search.</dd>
        </>
      )}
      {policy.require_signature && (
        <>
          <dt>Trust</dt>
          <dd>Every transform must be signed by a trusted publisher.</dd>
        </>
      )}
    </dl>
  );
}

function argumentsOf({ args }: Pick<Transform, "args">): string {
  const pairs = Object.entries(args).map(([name, value]) => `${name} ${value}`);
  return pairs.length === 0 ? "" : ` with ${plain(pairs.join(", "))}`;
}

function storageOf({ compression, encryption, dedupe }: Policy): string {
  return [
    compression === "none" ? "Not compressed." : `Compressed with ${compression}.`,
    encryption === "none" ? "Not encrypted." : `Encrypted with ${encryption}.`,
    dedupe ? "Duplicate data is stored once." : "Duplicate data is stored each time.",
  ].join(" ");
}

function Signer({ step, trusted }: { step: Transform; trusted: Props["trusted"] }) {
  const key = step.verification.signature?.split(":")[0]?.toLowerCase();
  if (key === undefined) return null;
  if (trusted === undefined) return <>It is signed.</>;
  const publisher = trusted.find((publisher) => publisher.key === key);
  if (publisher) return <>It is signed by {plain(publisher.name || "an unnamed publisher")}.</>;
  return <span class="problem">Its publisher is no longer trusted, so it is refused.</span>;
}
