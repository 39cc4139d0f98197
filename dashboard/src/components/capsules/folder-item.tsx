import { to } from "../../route.ts";
import { plain } from "../../words.ts";

export function FolderItem({ path, name }: { path: string; name: string }) {
  return (
    <li>
      <a href={to.capsule(path)}>
        <b>{plain(name)}/</b>
        <span />
        <span class="soft">folder</span>
      </a>
    </li>
  );
}
