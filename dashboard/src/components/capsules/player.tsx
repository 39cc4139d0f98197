import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { inlineAddress } from "../../capsules/addresses.ts";
import { release } from "../../capsules/decoding.ts";
import { nameIn } from "../../capsules/path.ts";
import { useCell } from "../../cell.ts";
import { useLoaded } from "../../loaded.ts";
import { server } from "../../moving/server.ts";
import { plain } from "../../words.ts";
import { Unread } from "./unread.tsx";

interface Props {
  path: string;
  isRaw?: boolean;
  autoplay?: boolean;
  onEnded?: () => void;
}

/** Plays a video with the browser's decoders. For another video, give another `key`. */
export function Player({ path, isRaw = false, autoplay = false, onEnded }: Props) {
  const { result, again } = useLoaded(() => inlineAddress(path, isRaw), [useCell(server)]);
  const video = useRef<HTMLVideoElement>(null);
  const seconds = useRef(0);
  const failedAt = useRef<number | null>(null);
  const [isUnplayable, setUnplayable] = useState(false);
  useLayoutEffect(() => {
    const shown = video.current;
    return () => void (shown && release(shown));
  }, [result]);
  // An address that has run out looks like a damaged file. Only the damage fails twice at one place.
  const recover = () => {
    if (failedAt.current === seconds.current) return setUnplayable(true);
    failedAt.current = seconds.current;
    again();
  };
  if (result === null) return null;
  if (result instanceof Error || isUnplayable) {
    return (
      <div class="instead">
        {result instanceof Error ? (
          <Unread error={result} again={again} />
        ) : (
          <p class="soft">This browser cannot play this video. Download it to open it.</p>
        )}
      </div>
    );
  }
  return (
    // biome-ignore lint/a11y/useMediaCaption: a family's videos come without captions
    <video
      ref={video}
      crossorigin="anonymous"
      src={result}
      aria-label={plain(nameIn(path))}
      controls
      playsInline
      preload="metadata"
      autoplay={autoplay}
      onLoadedMetadata={({ currentTarget }) => {
        // Without a decoder for the picture, a browser plays only the sound.
        if (currentTarget.videoWidth === 0) setUnplayable(true);
        else if (seconds.current > 0) currentTarget.currentTime = seconds.current;
      }}
      onSeeking={({ currentTarget }) => {
        seconds.current = currentTarget.currentTime;
      }}
      onTimeUpdate={({ currentTarget }) => {
        if (currentTarget.readyState > 0) seconds.current = currentTarget.currentTime;
      }}
      onError={recover}
      onEnded={onEnded}
    />
  );
}
