import { useEffect, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { Away } from "../../api.ts";
import { download, openInTab } from "../../capsules/addresses.ts";
import { type Preview, preview, RASTER, type Source, sizeOf } from "../../capsules/content.ts";
import { kindOf } from "../../capsules/kinds.ts";
import type { Capsule } from "../../capsules/types.ts";
import { link } from "../../live.ts";
import { useLoaded } from "../../loaded.ts";
import { number, plain, size } from "../../words.ts";
import { Download } from "./download.tsx";
import { Large } from "./large.tsx";
import { PdfPages } from "./pdf.tsx";
import { Player } from "./player.tsx";
import { Unread } from "./unread.tsx";

type Props = Source<Capsule> & { title: string };

/** The bytes before or after the transforms. They are read once: for other bytes, give another `key`. */
export function Side(props: Props) {
  const { title, capsule, isRaw } = props;
  const bytes = sizeOf(props);
  const failure = isRaw ? undefined : capsule.failure;
  const mayRead = useAccess().may(isRaw ? "get_raw" : "get", capsule.path);
  return (
    <section class="card" aria-label={title}>
      <div class="apart">
        <h2>{title}</h2>
        {bytes !== undefined && <span class="soft">{size(bytes)}</span>}
      </div>
      {/* A stream that breaks has no reason, and a transform may fail behind the part that is shown. */}
      {isRaw && !mayRead ? (
        <p class="soft">You may not read the original.</p>
      ) : failure == null ? (
        <ByKind {...props} />
      ) : (
        <Unread error={new Error(failure)} />
      )}
      {mayRead && failure == null && (
        <div class="buttons">
          <Download start={() => download(capsule.path, isRaw)} />
          {kindOf(capsule) === "pdf" && (
            <Download label="Open in a new tab" start={() => openInTab(capsule.path, isRaw)} />
          )}
        </div>
      )}
    </section>
  );
}

/** The node draws only the result of the transforms. */
function ByKind(props: Props) {
  const { capsule, isRaw } = props;
  const kind = kindOf(capsule);
  if (kind === "video") return <Player path={capsule.path} isRaw={isRaw} />;
  if (isRaw || kind === null || RASTER.test(capsule.content_type)) return <Fetched {...props} />;
  return kind === "pdf" ? (
    <PdfPages path={capsule.path} />
  ) : (
    <Large picture={{ ...capsule, kind }} />
  );
}

function Fetched({ title, ...source }: Props) {
  const { result, again } = useLoaded((signal) => preview(source, signal));
  useEffect(
    () =>
      link.watch(() => {
        if (result instanceof Away && link.value.state === "live") again();
      }),
    [result],
  );
  if (result === null) return <p class="soft">Reading…</p>;
  if (result instanceof Error) return <Unread error={result} again={again} />;
  return <Content shown={result} title={title} />;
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
