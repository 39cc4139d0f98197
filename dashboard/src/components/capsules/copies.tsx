import { call } from "../../api.ts";
import { isMedia } from "../../capsules/kinds.ts";
import { PAGE_ITEMS } from "../../capsules/listing.ts";
import { to } from "../../route.ts";
import { count, number, plain } from "../../words.ts";

const NAMED_MAX = 5;

export interface Copies {
  paths: string[];
  /** Files that may show the same shots, but stay. */
  namesakes: string[];
  /** Files in other places that a move into a private folder takes along. */
  companions: string[];
  isComplete: boolean;
}

/** Names the copies that a deletion or a move leaves in place. `copies` is null during the search. */
export function OtherCopies({ copies }: { copies: Copies | null }) {
  if (copies === null) return <p class="copies soft">Looking for other copies…</p>;
  const { paths, namesakes, isComplete } = copies;
  if (paths.length === 0 && namesakes.length === 0 && isComplete) return null;
  return (
    <div class="copies">
      <Named
        paths={paths}
        one="other copy stays where it is"
        many="other copies stay where they are"
      />
      <Named
        paths={namesakes}
        one="file that may show the same shot stays where it is"
        many="files that may show the same shots stay where they are"
      />
      {!isComplete && <p class="soft">Not all folders could be searched for copies.</p>}
    </div>
  );
}

/** Names the files that would move although nobody has selected them. */
export function DistantCompanions({ copies }: { copies: Copies | null }) {
  if (copies === null || copies.companions.length === 0) return null;
  return (
    <div class="copies">
      <Named
        paths={copies.companions}
        one="related file goes along into a private folder"
        many="related files go along into a private folder"
      />
    </div>
  );
}

export function Named({ paths, one, many }: { paths: string[]; one: string; many: string }) {
  if (paths.length === 0) return null;
  return (
    <>
      <p class="attention">{count(paths.length, one, many)}:</p>
      <ul class="named">
        {paths.slice(0, NAMED_MAX).map((path) => (
          <li key={path}>
            <a href={to.capsule(path)}>{plain(path)}</a>
          </li>
        ))}
        {paths.length > NAMED_MAX && <li>and {number(paths.length - NAMED_MAX)} more</li>}
      </ul>
    </>
  );
}

/** A failed search counts as incomplete, and does not prevent the change. */
export async function copiesOf(files: { path: string }[]): Promise<Copies> {
  const chosen = files.filter(isMedia).map(({ path }) => path);
  const copies = new Set<string>();
  const namesakes = new Set<string>();
  const companions = new Set<string>();
  let isComplete = true;
  for (let at = 0; at < chosen.length; at += PAGE_ITEMS) {
    const paths = chosen.slice(at, at + PAGE_ITEMS);
    const found = await call("query:media.copies.v1", { paths }).catch(() => null);
    for (const path of found?.paths ?? []) copies.add(path);
    for (const path of found?.namesakes ?? []) namesakes.add(path);
    for (const path of found?.companions ?? []) companions.add(path);
    isComplete &&= found?.complete === true;
  }
  for (const path of chosen) {
    copies.delete(path);
    namesakes.delete(path);
    companions.delete(path);
  }
  return { paths: [...copies], namesakes: [...namesakes], companions: [...companions], isComplete };
}
