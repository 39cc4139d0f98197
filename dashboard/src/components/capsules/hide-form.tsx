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
import { useSettled } from "../../settled.ts";
import { count, plain } from "../../words.ts";
import { Form } from "../form.tsx";
import { BatchForm } from "./batch-form.tsx";
import { Named } from "./copies.tsx";
import { Traces } from "./move-form.tsx";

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
  // This form takes the place of the one that makes a private folder.
  const [hadPlace] = useState(places.length > 0);
  const isSettled = useSettled(places.length);
  const [target, setTarget] = useState("");
  const hide = async (path: string) => {
    const step = await change("action:vdfs.hide.v1", { path, folder: place ?? null });
    setTarget(folderOf(step.to));
    return step;
  };
  const start = async () => {
    const tally = await batch.run(
      async () => files,
      ({ path }) => stepsOfFile(hide(path)),
    );
    if (tally !== null) Album.drop(tally.done);
  };
  const wasShared = files.some(({ path }) => !access.isPrivate(path));
  if (places.length === 0) return <NoPrivateFolder close={close} />;
  return (
    <BatchForm
      batch={batch}
      label="Hide"
      submits="Hide it"
      start={start}
      close={close}
      isOff={!hadPlace && !isSettled}
      notes={wasShared && <Traces folder={choice.folder} />}
      links={target !== "" && <a href={to.capsule(target)}>Open {plain(target)}</a>}
    >
      <p>
        This moves {count(files.length, "file")} to a private folder. Whoever may open that folder
        can still see it there.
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
    </BatchForm>
  );
}

function NoPrivateFolder({ close }: { close: () => void }) {
  const you = useYou();
  const sender = useSender();
  return (
    <Form
      label="Private folder"
      submits="Make my private folder"
      done={null}
      sender={sender}
      isOff={!you}
      close={close}
      save={() => sender.send("action:person.home.v1", {})}
    >
      <p>
        A hidden photo goes to your private folder, and you have none yet.{" "}
        {!you && <a href={to.connect}>Sign in as a person to get one.</a>}
      </p>
    </Form>
  );
}
