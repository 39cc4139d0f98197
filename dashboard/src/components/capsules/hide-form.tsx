import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { Album } from "../../capsules/album.ts";
import { useBatch } from "../../capsules/batch.ts";
import type { Choice } from "../../capsules/choice.ts";
import { hides, objectionTo, planWithFreeName, stepsOf } from "../../capsules/moves.ts";
import { HIDDEN, hidingPlaces } from "../../capsules/photo-folders.ts";
import { useYou } from "../../people.ts";
import { to } from "../../route.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Failure } from "../failure.tsx";
import { Traces } from "./move-form.tsx";
import { Report } from "./report.tsx";

/** Moves one photo into a private folder. Unlike a move, it never offers to add a reader. */
export function HideForm({ choice, close }: { choice: Choice; close: () => void }) {
  const access = useAccess();
  const places = hidingPlaces(access, choice.folder);
  const [chosen, setPlace] = useState<string>();
  const place = places.length === 1 ? places[0] : chosen;
  const [wasShared, setShared] = useState(false);
  const batch = useBatch("Hid");
  const { progress } = batch;
  const target = (place ?? "") + HIDDEN;
  const prepare = async () => {
    const plan = await planWithFreeName(choice, target);
    const objection = objectionTo(plan, target);
    if (objection !== null) throw objection;
    setShared(hides(plan));
    return plan.moves;
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const tally = await batch.run(prepare, (move) => stepsOf(move, { widen: false }));
    if (tally !== null) Album.drop(tally.done);
  };
  const isOver = progress.state === "over";
  const isOpen = places.length > 0 && !batch.isBusy && !isOver;
  return (
    <form class="card" onSubmit={submit}>
      {places.length === 0 && <NoPrivateFolder />}
      {isOpen && (
        <>
          <p>
            The photo moves to a private folder. Whoever may open that folder can still see it
            there.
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
          {isOver && <a href={to.capsule(target)}>Open {plain(target)}</a>}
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
