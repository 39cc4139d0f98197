import type { ComponentChildren } from "preact";
import { useAccess } from "../../access.ts";
import { foldersAbove, nameIn } from "../../capsules/path.ts";
import { useCell } from "../../cell.ts";
import { house } from "../../live.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";
import { Title } from "../title.tsx";

interface Props {
  title: string;
  path?: string;
  /** Stands at the end of the title's row. */
  beside?: ComponentChildren;
  children: ComponentChildren;
}

/** The parts that all pages of capsules share. Links lead to the folders above `path`, or to the top. */
export function Frame(props: Props) {
  const isObserver = useCell(house)?.reads != null;
  const home = useAccess().home ?? "/";
  const all = props.path === undefined ? [home] : foldersAbove(props.path);
  const above = all.filter((folder) => folder.startsWith(home));
  return (
    <div class="capsules">
      <div class="title-row">
        {above.length > 0 && (
          <nav class="crumbs" aria-label="Parent folders">
            {above.map((folder) => (
              <span key={folder}>
                <a href={to.capsule(folder)}>{folder === "/" ? "Files" : plain(nameIn(folder))}</a>
              </span>
            ))}
          </nav>
        )}
        <Title tab={plain(props.title)}>{plain(props.title)}</Title>
        {!isObserver && props.beside}
      </div>
      {isObserver ? (
        <p class="lead">
          This machine is an observer, so it has no files. Open the page of a member of the realm.
        </p>
      ) : (
        props.children
      )}
    </div>
  );
}

/** Links to capsules. */
export function Paths({ paths }: { paths: string[] }) {
  return (
    <ul class="paths">
      {paths.map((path) => (
        <li key={path}>
          <a href={to.capsule(path)}>{plain(path)}</a>
        </li>
      ))}
    </ul>
  );
}
