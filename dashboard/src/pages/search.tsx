import { useEffect, useRef, useState } from "preact/hooks";
import { useAccess } from "../access.ts";
import {
  byDate,
  byMeaning,
  byName,
  byWords,
  type Found,
  isPeriod,
  type Skipped,
  useHasModel,
} from "../capsules/find.ts";
import { kindOf } from "../capsules/kinds.ts";
import { folderOf, nameIn } from "../capsules/path.ts";
import { Frame } from "../components/capsules/frame.tsx";
import { Thumbnail } from "../components/capsules/thumbnail.tsx";
import { UnreadPapers } from "../components/capsules/unread-papers.tsx";
import { Install } from "../components/install.tsx";
import { asError } from "../live.ts";
import { to } from "../route.ts";
import { count, plain, size } from "../words.ts";

const RESULTS_AT_ONCE = 30;
const YEAR = /\b(18|19|20)\d\d\b/;

interface Props {
  folders: string[];
  text: string;
}

export function SearchPage({ text }: { text: string }) {
  const folders = useAccess().foldersIn("/");
  return (
    <Frame title={`Search: ${text}`}>
      {isPeriod(text) && <ByDate folders={folders} text={text} />}
      {!isPeriod(text) && YEAR.test(text) && (
        <p class="soft">To find pictures by date, write it like 2022, 2022-08 or 2022-08-14.</p>
      )}
      <h2>By name</h2>
      <Matches find={(signal) => byName(folders, text, signal)} none="No file names match." />
      <ByWords folders={folders} text={text} />
      <h2>By meaning</h2>
      <ByMeaning folders={folders} text={text} />
    </Frame>
  );
}

function ByDate({ folders, text }: Props) {
  const [unread, setUnread] = useState(0);
  const note = (files: number) => setUnread((last) => last + files);
  return (
    <section aria-label="By date">
      <h2>By date</h2>
      <Matches
        find={(signal) => byDate(folders, text, signal, note)}
        none="No picture or video was taken then."
      />
      {unread > 0 && (
        <p class="soft">
          The node has yet to read the date of {count(unread, "file")}, so there may be more.
        </p>
      )}
    </section>
  );
}

function ByWords({ folders, text }: Props) {
  const [skipped, setSkipped] = useState<Skipped[]>([]);
  const [round, setRound] = useState(0);
  const note = (more: Skipped) => setSkipped((last) => [...last, more]);
  const searchAgain = () => {
    setSkipped([]);
    setRound((last) => last + 1);
  };
  return (
    <section aria-label="In papers">
      <h2>In papers</h2>
      <Matches
        key={round}
        find={(signal) => byWords(folders, text, signal, note)}
        none="No paper that has been read contains this."
      />
      <UnreadPapers skipped={skipped} searchAgain={searchAgain} />
    </section>
  );
}

interface MatchesProps {
  find: (signal: AbortSignal) => AsyncIterable<Found>;
  /** Shows if nothing is found. */
  none: string;
}

function Matches({ find, none }: MatchesProps) {
  const [found, setFound] = useState<Found[]>([]);
  const [state, setState] = useState<"searching" | "paused" | "done" | Error>("searching");
  const goOn = useRef(() => {});
  useEffect(() => {
    const stop = new AbortController();
    const search = async () => {
      let shown = 0;
      for await (const file of find(stop.signal)) {
        if (shown > 0 && shown % RESULTS_AT_ONCE === 0) {
          setState("paused");
          await new Promise<void>((resolve) => {
            goOn.current = resolve;
          });
          setState("searching");
        }
        shown += 1;
        setFound((last) => [...last, file]);
      }
      setState("done");
    };
    search().catch((error) => stop.signal.aborted || setState(asError(error)));
    return () => stop.abort();
  }, []);
  return (
    <>
      <Results files={found} />
      <div role="status" class="soft">
        {state === "searching" && "Searching…"}
        {state === "done" && found.length === 0 && none}
      </div>
      {state instanceof Error && <Failed error={state} />}
      {state === "paused" && (
        <p>
          <button type="button" onClick={() => goOn.current()}>
            Show more
          </button>
        </p>
      )}
    </>
  );
}

function ByMeaning({ folders, text }: Props) {
  const [found, setFound] = useState<Found[] | Error>();
  const hasModel = useHasModel("embeddings");
  useEffect(() => {
    if (hasModel) void byMeaning(folders, text).catch(asError).then(setFound);
  }, [hasModel]);
  if (hasModel === false) return <MissingModel />;
  if (found instanceof Error) return <Failed error={found} />;
  if (found === undefined) return <p class="soft">Searching…</p>;
  if (found.length === 0) return <p class="soft">No indexed file is about this.</p>;
  return <Results files={found} />;
}

function MissingModel() {
  return (
    <div class="empty">
      <p>
        This requires a model that is not installed. It is a 23 MiB download from Hugging Face. To
        index files automatically, the machines are granted permission to read and write outside
        private folders, and to use OCR.
      </p>
      <Install names={["embeddings"]} label="Grant that and install the model" />
    </div>
  );
}

/** A search does not resume by itself, so this also reports an offline node. */
function Failed({ error }: { error: Error }) {
  return (
    <p class="problem" role="alert">
      {plain(error.message)}
    </p>
  );
}

function Small({ file }: { file: Found }) {
  const kind = kindOf(file);
  return kind && <Thumbnail picture={{ ...file, kind, transforms: [] }} />;
}

function Results({ files }: { files: Found[] }) {
  if (files.length === 0) return null;
  return (
    <ul class="list results">
      {files.map((file) => (
        <li key={file.path}>
          <a href={to.capsule(file.path)}>
            <Small file={file} />
            <div>
              <b>{plain(nameIn(file.path))}</b>
              <small>
                {plain(folderOf(file.path))} · {size(file.size)}
              </small>
            </div>
          </a>
        </li>
      ))}
    </ul>
  );
}
