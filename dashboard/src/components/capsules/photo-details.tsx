import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { folderOf, nameIn } from "../../capsules/path.ts";
import { filesOf, type Photo } from "../../capsules/photo.ts";
import { to } from "../../route.ts";
import { plain, size } from "../../words.ts";
import { DateForm } from "./date-form.tsx";
import { PhotoFacts } from "./photo-facts.tsx";

/** The panel beside the photo in the viewer. For another photo, give another `key`. */
export function PhotoDetails({ photo }: { photo: Photo }) {
  const access = useAccess();
  const [isDating, setDating] = useState(false);
  const folder = folderOf(photo.path);
  return (
    <section class="photo-details" aria-label="Details">
      <dl class="facts">
        <PhotoFacts photo={photo} />
        <dt>File</dt>
        <dd>
          <a href={to.capsule(photo.path)}>{plain(nameIn(photo.path))}</a>, {size(photo.size)}
        </dd>
        <dt>Folder</dt>
        <dd>
          {location.hash === to.capsule(folder) ? (
            plain(folder)
          ) : (
            <a href={to.capsule(folder)}>{plain(folder)}</a>
          )}
          {access.isPrivate(folder) && " (private)"}
        </dd>
      </dl>
      {isDating && <DateForm files={filesOf(photo)} photo={photo} close={() => setDating(false)} />}
      {!isDating && access.may("put", photo.path) && (
        <button type="button" onClick={() => setDating(true)}>
          Change the date…
        </button>
      )}
    </section>
  );
}
