import { Folder, FolderLock } from "lucide-preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { call } from "../../api.ts";
import { useFresh } from "../../capsules/ask.ts";
import { folderOf, nameIn } from "../../capsules/path.ts";
import { Turns } from "../../capsules/turns.ts";
import type { Output } from "../../operations.ts";
import { to } from "../../route.ts";
import { count, number, plain } from "../../words.ts";
import { Thumbnail } from "./thumbnail.tsx";

const COVER = "query:media.cover.v1";
/** Each answer costs the node a listing. */
const POLL_EVERY_MS = 60_000;
const requests = new Turns(2);

type Cover = Output<typeof COVER>;

interface Props {
  parent: string;
  paths: string[];
}

/** Folders with their covers and counts. */
export function Folders({ parent, paths }: Props) {
  if (paths.length === 0) return null;
  const nameOf = (path: string) =>
    folderOf(path) === parent ? nameIn(path) : path.slice(parent.length, -1);
  return (
    <ul class="folders" aria-label="Folders">
      {paths.map((path) => (
        <Card key={path} path={path} name={plain(nameOf(path))} />
      ))}
    </ul>
  );
}

interface CardProps {
  path: string;
  name: string;
}

/** Asks the node only once it has been on the screen. */
function Card({ path, name }: CardProps) {
  const place = useRef<HTMLLIElement>(null);
  const [wasSeen, setSeen] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((changes) => {
      if (changes.some((change) => change.isIntersecting)) setSeen(true);
    });
    if (place.current) observer.observe(place.current);
    return () => observer.disconnect();
  }, []);
  const stop = useMemo(() => new AbortController(), []);
  useEffect(() => () => stop.abort(), []);
  const ask = async () => (wasSeen ? requests.run(() => call(COVER, { path }), stop.signal) : null);
  const answer = useFresh(`${COVER} ${wasSeen} ${path}`, ask, POLL_EVERY_MS);
  const Icon = answer?.private ? FolderLock : Folder;
  return (
    <li ref={place}>
      <a href={to.capsule(path)}>
        <span class="cover" aria-hidden="true">
          <Icon size={32} strokeWidth={1.5} />
          {answer?.cover && (
            <Thumbnail picture={{ ...answer.cover.capsule, kind: answer.cover.kind }} />
          )}
        </span>
        <b>{name}</b>
        <small>{answer ? contentsOf(answer) : "Folder"}</small>
      </a>
    </li>
  );
}

/** Half is enough to count photos: an export from Google has a JSON file beside each. */
function contentsOf(cover: Cover): string {
  if (cover.private) return "Private";
  // It may still have private subfolders, so it is not called empty.
  if (cover.files === 0) return "Folder";
  const isAlbum = cover.photos >= cover.files / 2;
  const amount = isAlbum ? cover.photos : cover.files;
  const noun = isAlbum ? "photo" : "file";
  return cover.complete ? count(amount, noun) : `${number(amount)}+ ${noun}s`;
}
