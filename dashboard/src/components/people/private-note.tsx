import { Fragment } from "preact";
import { useAccess } from "../../access.ts";
import { useYou } from "../../people.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";

/**
 * Says that a folder is shared where a person may think otherwise: in `/home`, and above their private
 * folders. It leads to those, because a listing leaves an empty one out.
 */
export function PrivateNote({ folder }: { folder: string }) {
  const own = useYou()?.private_folders.map((path) => path.replace(/\/?$/, "/")) ?? [];
  const places = folder.startsWith("/home/") ? own : own.filter((path) => path.startsWith(folder));
  const isPrivate = useAccess().isPrivate(folder) || own.some((path) => folder.startsWith(path));
  if (isPrivate || (places.length === 0 && !folder.startsWith("/home/"))) return null;
  return (
    <p class="soft">
      Others can see what you add here.
      {places.map((path, at) => (
        <Fragment key={path}>
          {at === 0 ? " Your private place is " : " or "}
          <a href={to.capsule(path)}>{plain(path)}</a>
        </Fragment>
      ))}
      {places.length > 0 && "."}
    </p>
  );
}
