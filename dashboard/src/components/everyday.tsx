import { useAccess } from "../access.ts";
import { to } from "../route.ts";
import { BackupLine } from "./care/backup.tsx";

const PHOTOS = "/photos/";

/** The things that a household looks for first. */
export function Everyday() {
  return (
    <div class="everyday">
      <PhotosLine />
      <BackupLine />
    </div>
  );
}

function PhotosLine() {
  const access = useAccess();
  const { home } = access;
  if (home === null) return null;
  const folder = access.may("list", PHOTOS) ? PHOTOS : home;
  return (
    <p>
      <a href={to.capsule(folder)}>Photos</a>: Open the albums, or see{" "}
      <a href={to.timeline(home)}>all pictures by day</a>.
    </p>
  );
}
