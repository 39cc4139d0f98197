import { useAccess } from "../access.ts";
import { inboxOf, photoRoot } from "../capsules/photo-folders.ts";
import { useSelection } from "../capsules/selection.ts";
import { Picker, ROLL, useIntake } from "../components/capsules/add-files.tsx";
import { CameraOffer } from "../components/capsules/camera-offer.tsx";
import { Frame } from "../components/capsules/frame.tsx";
import { HiddenLinks } from "../components/capsules/hidden-links.tsx";
import { UploadList } from "../components/capsules/upload-list.tsx";
import { lazy } from "../components/lazy.tsx";
import { SharedNote } from "../components/people/shared-note.tsx";
import { to } from "../route.ts";
import { plain } from "../words.ts";

const Gallery = lazy(() => import("../components/capsules/gallery.tsx").then((it) => it.Gallery));

/** The household's photos, and those from this person's own phones. */
export function PhotosPage() {
  const access = useAccess();
  const folder = photoRoot(access) ?? "/";
  const inbox = inboxOf(folder);
  const writes = access.may("put", inbox);
  const { take, isDragging, refusal } = useIntake(writes ? inbox : null);
  const { selection, begin } = useSelection();
  const buttons = (
    <div class={isDragging ? "buttons toolbar dragging" : "buttons toolbar"}>
      {writes && <Picker label="Add photos" take={take} accept={ROLL} look="first" />}
      <button type="button" aria-pressed={selection !== null} onClick={selection?.end ?? begin}>
        Select
      </button>
      <a class="button" href={to.capsule(access.home ?? folder)}>
        Folders
      </a>
    </div>
  );
  const advice = (
    <>
      <p>
        Press <b>Add photos</b> to put some into {plain(inbox)}, or let your phone send them.
      </p>
      <a class="button" href={to.connect}>
        Set up a phone
      </a>
    </>
  );
  return (
    <Frame title="Photos" path="/" beside={buttons}>
      {writes && <SharedNote folder={inbox} />}
      <HiddenLinks />
      {refusal}
      <UploadList />
      <CameraOffer folder={inbox} />
      <Gallery
        scope={{ folder, recursive: true, only: "personal" }}
        selection={selection}
        advice={writes ? advice : undefined}
      />
    </Frame>
  );
}
