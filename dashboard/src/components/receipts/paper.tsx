import { useAnswer } from "../../answer.ts";
import { download } from "../../capsules/addresses.ts";
import { isMedia, kindOf } from "../../capsules/kinds.ts";
import type { Reading } from "../../receipts/reading.ts";
import { plain } from "../../words.ts";
import { Download } from "../capsules/download.tsx";
import { PdfPages } from "../capsules/pdf.tsx";
import { Side } from "../capsules/preview.tsx";
import { Problem } from "../problem.tsx";

const LINES_MAX = 2_000;

/** The picture and the text of a receipt. */
export function Paper({ path, reading }: { path: string; reading: Reading | null }) {
  const { value, error } = useAnswer("query:capsule.stat.v1", { path });
  if (value === null) return <Problem error={error} />;
  const source = { capsule: value.capsule, isRaw: false };
  const text = reading?.text ? <Text {...reading} /> : <p class="soft">No text was found.</p>;
  if (!isMedia(value.capsule)) {
    return (
      <section class="card" aria-label="Text">
        <h2>Text</h2>
        {reading && text}
        {kindOf(value.capsule) === "pdf" && <PdfPages key={value.capsule.revision} path={path} />}
        <Download start={() => download(path)} />
      </section>
    );
  }
  return (
    <div>
      <Side key={value.capsule.revision} title="Picture" {...source} />
      <details>
        <summary>Text</summary>
        {text}
      </details>
    </div>
  );
}

function Text({ text, sources }: Reading) {
  const used = Object.values(sources).map((source) => source?.line);
  const lines = text.split("\n");
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <pre tabIndex={0}>
        {lines
          .slice(0, LINES_MAX)
          .map((line) => `${plain(line)}\n`)
          .map((line, at) => (used.includes(at + 1) ? <mark key={at}>{line}</mark> : line))}
      </pre>
      {lines.length > LINES_MAX && <small>This is only the beginning.</small>}
    </>
  );
}
