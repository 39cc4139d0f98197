import { Images } from "lucide-preact";
import { useRef } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { call } from "../../api.ts";
import { useFresh } from "../../capsules/ask.ts";
import { nameIn } from "../../capsules/path.ts";
import { type Photo, photoOf } from "../../capsules/photo.ts";
import { inboxOf, photoRoot } from "../../capsules/photo-folders.ts";
import { localClock } from "../../capsules/timeline.ts";
import { viewOnArrival } from "../../capsules/viewed.ts";
import { useCell } from "../../cell.ts";
import { house } from "../../live.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";
import { Empty } from "../empty.tsx";
import { Thumbnail } from "./thumbnail.tsx";

const TIMELINE = "query:media.timeline.v1";
const TILES = 6;
const POLL_EVERY_MS = 5_000;

/** The household's newest photos. The node leaves out all private folders, also the viewer's own. */
export function RecentPhotos() {
  const folder = photoRoot(useAccess());
  const isObserver = useCell(house)?.reads != null;
  return folder === null || isObserver ? null : <Newest key={folder} folder={folder} />;
}

function Newest({ folder }: { folder: string }) {
  const writes = useAccess().may("put", inboxOf(folder));
  const photos = useNewest(folder);
  if (photos === null || (photos.length === 0 && !writes)) return null;
  return (
    <section class="recent-photos" aria-labelledby="recent-photos">
      <div class="home-heading">
        <h2 id="recent-photos">Recent photos</h2>
        {photos.length > 0 && <a href={to.photos}>See all</a>}
      </div>
      {photos.length === 0 ? (
        <Empty icon={Images} title="No shared photos yet">
          <p>The household's newest photos appear here.</p>
          <a class="button" href={to.photos}>
            Add the first ones
          </a>
        </Empty>
      ) : (
        <ul>
          {photos.map((photo) => (
            <li key={photo.path}>
              <a href={to.photos} onClick={(event) => viewOnArrival(event, photo.path)}>
                <span class="unseen">{plain(nameIn(photo.path))}</span>
                <Thumbnail picture={photo} />
              </a>
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

/** Null until the node has answered. */
function useNewest(folder: string): Photo[] | null {
  const version = useRef<string | null>(null);
  const ask = async () => {
    const page = await call(TIMELINE, {
      ...localClock(),
      path: folder,
      recursive: true,
      only: "household",
      limit: TILES,
      known_version: version.current,
    });
    version.current = page.version;
    return page.tiles;
  };
  const tiles = useFresh(TIMELINE + folder, ask, POLL_EVERY_MS);
  return tiles?.map(photoOf) ?? null;
}
