import { Away } from "../../api.ts";
import { useCell } from "../../cell.ts";
import { link } from "../../live.ts";
import type { House } from "../../types.ts";
import { number, plain } from "../../words.ts";
import { Time } from "../time.tsx";
import { Title } from "../title.tsx";
import { useMayRepair } from "./upkeep.ts";

/** Answers "is anything wrong?". */
export function Verdict({ now }: { now: House | null }) {
  const isAway = useCell(link).state === "away";
  const sentence = useSentence(now);
  if (now === null) return isAway ? <NoStatus /> : <Title tab="Home">Loading…</Title>;
  const { name, needs } = now;
  const tab = needs.length > 0 ? `(${needs.length}) ${plain(name)}` : plain(name);
  return (
    <>
      {isAway ? <NoStatus /> : <Title tab={tab}>{sentence}</Title>}
      <Lead now={now} />
    </>
  );
}

/** The verdict in words for this viewer. The node's sentence about problems addresses an owner. */
export function useSentence(now: House | null): string {
  const mayRepair = useMayRepair();
  if (now === null) return "";
  if (mayRepair || now.needs.length === 0) return now.sentence;
  if (now.needs.length === 1) return "One thing needs attention.";
  return `${number(now.needs.length)} things need attention.`;
}

/** The heading while the current status of the house is unknown. */
function NoStatus() {
  const connection = useCell(link);
  const isSilent = connection.state === "away" && connection.error instanceof Away;
  if (!isSilent) return <Title tab="Home">Home</Title>;
  return <Title tab="No answer">The node is not responding.</Title>;
}

/** The status of the house, or its last known status while the node is offline. */
export function Lead({ now }: { now: House }) {
  const connection = useCell(link);
  const sentence = useSentence(now);
  if (connection.state !== "away") return <p class="lead">{plain(now.rest)}</p>;
  return (
    <p class="lead">
      Last known state
      {connection.since !== null && (
        <>
          , from <Time ms={connection.since} />
        </>
      )}
      : {sentence} {plain(now.rest)}
    </p>
  );
}
