import { useEffect, useState } from "preact/hooks";
import { Away, isDenied } from "../../api.ts";
import { download, type Preview, preview, type Source, sizeOf } from "../../capsules/content.ts";
import type { Capsule } from "../../capsules/types.ts";
import { link } from "../../live.ts";
import { number, plain, size } from "../../words.ts";
import { Denied } from "../problem.tsx";

/** The bytes before or after the transforms. They are read once: for other bytes, give another `key`. */
export function Side({ title, ...source }: Source<Capsule> & { title: string }) {
  const [shown, again] = usePreview(source);
  const bytes = sizeOf(source);
  const failure = source.isRaw ? undefined : source.capsule.failure;
  return (
    <section class="card" aria-label={title}>
      <div class="apart">
        <h2>{title}</h2>
        {bytes !== undefined && <span class="soft">{size(bytes)}</span>}
      </div>
      {/* A stream that breaks has no reason, and a transform may fail behind the part that is shown. */}
      {failure != null && <Unread error={new Error(failure)} />}
      {shown === null && <p class="soft">Reading…</p>}
      {shown instanceof Error && failure == null && <Unread error={shown} />}
      {shown instanceof Error && !isDenied(shown) && (
        <button type="button" onClick={again}>
          Try again
        </button>
      )}
      {shown !== null && !(shown instanceof Error) && (
        <>
          <Content shown={shown} title={title} />
          <Download source={source} />
        </>
      )}
    </section>
  );
}

function usePreview(source: Source<Capsule>): [shown: Preview | Error | null, again: () => void] {
  const [shown, setShown] = useState<Preview | Error | null>(null);
  const [turn, setTurn] = useState(0);
  const again = () => setTurn((last) => last + 1);
  useEffect(() => {
    const stop = new AbortController();
    const show = (next: Preview | Error) => stop.signal.aborted || setShown(next);
    setShown(null);
    preview(source, stop.signal).then(show, show);
    return () => stop.abort();
  }, [turn]);
  useEffect(
    () =>
      link.watch(() => {
        if (shown instanceof Away && link.value.state === "live") again();
      }),
    [shown],
  );
  return [shown, again];
}

/** Unlike `Problem`, this also reports a lost connection, because the node may answer all other requests. */
function Unread({ error }: { error: Error }) {
  if (isDenied(error)) return <Denied error={error} />;
  return (
    <p class="problem" role="alert">
      {plain(error.message)}
    </p>
  );
}

function Content({ shown, title }: { shown: Preview; title: string }) {
  if (shown.kind === "none") return <p class="soft">{shown.reason}</p>;
  if (shown.kind === "picture") return <Picture address={shown.address} title={title} />;
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it */}
      <pre tabIndex={0}>{plain(shown.text)}</pre>
      {!shown.isWhole && <small>This is only the beginning.</small>}
    </>
  );
}

function Picture({ address, title }: { address: string; title: string }) {
  const [pixels, setPixels] = useState<string | null>("");
  if (pixels === null) return <p class="soft">This browser cannot show this file as a picture.</p>;
  const measure = ({ naturalWidth, naturalHeight }: HTMLImageElement) =>
    setPixels(`${number(naturalWidth)} × ${number(naturalHeight)} pixels`);
  return (
    <>
      <img
        src={address}
        alt={`Preview: ${title}`}
        onLoad={(event) => measure(event.currentTarget)}
        onError={() => setPixels(null)}
      />
      <small>{pixels}</small>
    </>
  );
}

export function Download({ source }: { source: Source }) {
  const [running, setRunning] = useState<AbortController | null>(null);
  const [bytes, setBytes] = useState(0);
  const [error, setError] = useState<Error | null>(null);
  const start = async () => {
    const stop = new AbortController();
    setRunning(stop);
    setBytes(0);
    setError(null);
    await download(source, stop.signal, setBytes).catch(
      (why) => stop.signal.aborted || setError(why),
    );
    setRunning(null);
  };
  return (
    <>
      <div class="buttons">
        <button type="button" onClick={running ? () => running.abort() : start}>
          {running ? "Stop" : "Download"}
        </button>
        {running && <small>{size(bytes)} so far</small>}
      </div>
      {error && <Unread error={error} />}
    </>
  );
}
