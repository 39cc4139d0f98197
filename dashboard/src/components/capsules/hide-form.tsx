import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { Album } from "../../capsules/album.ts";
import { useBatch } from "../../capsules/batch.ts";
import type { Choice } from "../../capsules/choice.ts";
import { stepsOfFile } from "../../capsules/moves.ts";
import { folderOf } from "../../capsules/path.ts";
import { HIDDEN, hidingPlaces } from "../../capsules/photo-folders.ts";
import { useYou } from "../../people.ts";
import { to } from "../../route.ts";
import { change, useSender } from "../../send.ts";
import { count, plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Named } from "./copies.tsx";
import { Traces } from "./move-form.tsx";
import { Report } from "./report.tsx";

interface Props {
  choice: Choice;
  sharedCopies: string[];
  close: () => void;
}

/** Moves photos into a hidden folder. Unlike a move, it never offers to add a reader. */
export function HideForm({ choice, sharedCopies, close }: Props) {
  const access = useAccess();
  const places = hidingPlaces(access, choice.folder);
  const [chosen, setPlace] = useState<string>();
  const place = places.length === 1 ? places[0] : chosen;
  // A tile stands for all copies of its photo, so one that stayed would still show it to others.
  const [withCopies, setWithCopies] = useState(true);
  const copies = withCopies ? sharedCopies.map((path) => ({ path })) : [];
  const files = [...(choice.files ?? []), ...copies];
  const batch = useBatch("Hid");
  const { progress } = batch;
  const [target, setTarget] = useState("");
  const hide = async (path: string) => {
    const step = await change("action:vdfs.hide.v1", { path, folder: place ?? null });
    setTarget(folderOf(step.to));
    return step;
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const tally = await batch.run(
      async () => files,
      ({ path }) => stepsOfFile(hide(path)),
    );
    if (tally !== null) Album.drop(tally.done);
  };
  const wasShared = files.some(({ path }) => !access.isPrivate(path));
  const isOver = progress.state === "over";
  const isOpen = places.length > 0 && !batch.isBusy && !isOver;
  return (
    <form class="card" onSubmit={submit}>
      {places.length === 0 && <NoPrivateFolder />}
      {isOpen && (
        <>
          <p>
            This moves {count(files.length, "file")} to a private folder. Whoever may open that
            folder can still see it there.
          </p>
          {places.map((folder) => (
            <label key={folder} class="check">
              <input
                type="radio"
                name="place"
                required
                checked={folder === place}
                onChange={() => setPlace(folder)}
              />
              {plain(folder + HIDDEN)}
            </label>
          ))}
          {sharedCopies.length > 0 && (
            <div class="copies">
              <Named
                paths={sharedCopies}
                one="other copy is in a shared folder"
                many="other copies are in shared folders"
              />
              <label class="check">
                <input
                  type="checkbox"
                  checked={withCopies}
                  onChange={(event) => setWithCopies(event.currentTarget.checked)}
                />
                Hide the copies too
              </label>
            </div>
          )}
        </>
      )}
      <Report batch={batch} />
      {isOver && wasShared && <Traces folder={choice.folder} />}
      {!batch.isBusy && (
        <div class="buttons">
          {isOpen && <button type="submit">Hide it</button>}
          <button type="button" onClick={close}>
            {isOver ? "Done" : "Cancel"}
          </button>
          {isOver && target !== "" && <a href={to.capsule(target)}>Open {plain(target)}</a>}
        </div>
      )}
    </form>
  );
}

function NoPrivateFolder() {
  const you = useYou();
  const { sending, send } = useSender();
  return (
    <>
      <p>
        A hidden photo goes to your private folder, and you have none yet.{" "}
        {!you && <a href={to.connect}>Sign in as a person to get one.</a>}
      </p>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      {you && (
        <div class="buttons">
          <button
            type="button"
            disabled={sending.state === "waiting"}
            onClick={() => send("action:person.home.v1", {})}
          >
            Make my private folder
          </button>
        </div>
      )}
    </>
  );
}
