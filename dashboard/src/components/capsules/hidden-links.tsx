import { useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { HIDDEN, hidingPlaces } from "../../capsules/photo-folders.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";

/** Leads to the photos that this person has hidden. */
export function HiddenLinks() {
  const places = hidingPlaces(useAccess(), "/");
  return places.map((place) => (
    <HiddenLink key={place} folder={place + HIDDEN} isOnly={places.length === 1} />
  ));
}

function HiddenLink({ folder, isOnly }: { folder: string; isOnly: boolean }) {
  const input = { prefix: folder, recursive: true, limit: 1 };
  if (!useAnswer("query:capsule.list.v1", input).value?.capsules.length) return null;
  return (
    <p>
      <a href={to.timeline(folder)}>Hidden photos{!isOnly && ` in ${plain(folder)}`}</a>
    </p>
  );
}
