import { useEffect, useRef, useState } from "preact/hooks";
import { isDenied } from "../../api.ts";
import {
  cachedThumbnail,
  isBusy,
  keyOf,
  type Picture,
  thumbnail,
} from "../../capsules/thumbnails.ts";
import { asError, sleep } from "../../live.ts";

/** A picture that only scrolls past costs no request. */
const SETTLE_MS = 120;
const RETRY_MS = 3_000;

/** A small square of a picture, or the reason why there is none. It loads only while it is on the screen. */
export function Thumbnail({ picture }: { picture: Picture }) {
  return <Square key={keyOf(picture)} picture={picture} />;
}

function Square({ picture }: { picture: Picture }) {
  const place = useRef<HTMLSpanElement>(null);
  const [shown, setShown] = useState<string | Error | undefined>(() => cachedThumbnail(picture));
  const fails = picture.failure != null;
  useEffect(() => {
    if (fails || place.current === null) return;
    let stop = new AbortController();
    const load = async (signal: AbortSignal) => {
      for (await sleep(SETTLE_MS, signal); !signal.aborted; await sleep(RETRY_MS, signal)) {
        try {
          setShown(await thumbnail(picture, signal));
          return observer.disconnect();
        } catch (error) {
          if (signal.aborted) return;
          if (isBusy(error)) continue;
          const isFinal = isDenied(asError(error));
          setShown(new Error(isFinal ? "no access" : "did not load"));
          if (isFinal) return;
        }
      }
    };
    const observer = new IntersectionObserver(
      (changes) => {
        stop.abort();
        stop = new AbortController();
        if (changes.at(-1)?.isIntersecting) void load(stop.signal);
      },
      { rootMargin: "200px" },
    );
    observer.observe(place.current);
    return () => {
      observer.disconnect();
      stop.abort();
    };
  }, [fails]);
  return (
    <span ref={place} class="thumbnail">
      {typeof shown === "string" ? (
        <img src={shown} alt="" />
      ) : (
        <small>{fails ? "a transform failed" : shown?.message}</small>
      )}
    </span>
  );
}
