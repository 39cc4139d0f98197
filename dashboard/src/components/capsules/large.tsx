import { useState } from "preact/hooks";
import { Unshowable } from "../../capsules/decoding.ts";
import { nameIn } from "../../capsules/path.ts";
import { cachedThumbnail, large, type Picture } from "../../capsules/thumbnails.ts";
import { sleep } from "../../live.ts";
import { useLoaded } from "../../loaded.ts";
import { plain } from "../../words.ts";
import { Thumbnail } from "./thumbnail.tsx";
import { Unread } from "./unread.tsx";

/** While a key is held down in the viewer, no photo is fetched. */
const SETTLE_MS = 80;

/** A picture at the size of the screen. For another picture, give another `key`. */
export function Large({ picture }: { picture: Picture }) {
  const { result, again } = useLoaded(async (signal) => {
    await sleep(SETTLE_MS, signal);
    return large(picture, signal);
  });
  const [isDamaged, setDamaged] = useState(false);
  if (typeof result === "string" && !isDamaged) {
    const name = plain(nameIn(picture.path));
    return <img src={result} alt={name} draggable={false} onError={() => setDamaged(true)} />;
  }
  if (result === null) {
    const small = cachedThumbnail(picture);
    return typeof small === "string" ? <img src={small} alt="" draggable={false} /> : null;
  }
  return (
    <div class="instead">
      <Thumbnail picture={picture} />
      {result instanceof Error && !(result instanceof Unshowable) ? (
        <Unread error={result} again={again} />
      ) : (
        <p class="soft">The page cannot show this picture in full. Download it to open it.</p>
      )}
    </div>
  );
}
