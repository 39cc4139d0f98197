import type { Photo } from "../../capsules/photo.ts";
import { plain } from "../../words.ts";

const dayFormat = new Intl.DateTimeFormat(undefined, { dateStyle: "long" });
const timeFormat = new Intl.DateTimeFormat(undefined, { dateStyle: "long", timeStyle: "short" });

export function takenWords({ ms, isDayOnly }: Photo): string {
  return (isDayOnly ? dayFormat : timeFormat).format(ms);
}

/** The date and the camera, as rows of a description list. */
export function PhotoFacts({ photo }: { photo: Photo }) {
  return (
    <>
      <dt>Taken</dt>
      <dd>
        {takenWords(photo)}
        {photo.guessedFrom && " (a guess)"}
      </dd>
      {photo.camera && (
        <>
          <dt>Camera</dt>
          <dd>{plain(photo.camera)}</dd>
        </>
      )}
    </>
  );
}
