import { Fragment } from "preact";
import { useYou } from "../../people.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";

/** Leads to a person's private folders from the folders above them, which do not list an empty one. */
export function PrivateNote({ folder }: { folder: string }) {
  const own = useYou()?.private_folders.map((path) => path.replace(/\/?$/, "/")) ?? [];
  const below = own.filter((path) => path.startsWith(folder));
  if (below.length === 0 || own.some((path) => folder.startsWith(path))) return null;
  return (
    <p class="soft">
      Others can see what you add here. Your private place is{" "}
      {below.map((path, at) => (
        <Fragment key={path}>
          {at > 0 && " or "}
          <a href={to.capsule(path)}>{plain(path)}</a>
        </Fragment>
      ))}
      .
    </p>
  );
}
