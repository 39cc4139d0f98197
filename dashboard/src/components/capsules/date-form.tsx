import { useState } from "preact/hooks";
import { Album } from "../../capsules/album.ts";
import { isComplete, useBatch } from "../../capsules/batch.ts";
import type { Photo } from "../../capsules/photo.ts";
import { change } from "../../send.ts";
import { localTime } from "../../words.ts";
import { announce } from "../announcement.tsx";
import { BatchForm } from "./batch-form.tsx";

interface Props {
  files: { path: string }[];
  /** Has the present date, if the files have only one. */
  photo?: Photo;
  close: () => void;
}

/** Corrects the date at which pictures were taken. Their bytes stay as they are. */
export function DateForm({ files, photo, close }: Props) {
  const present = photo ? localTime(photo.ms) : "";
  const [day, setDay] = useState(present.slice(0, 10));
  // Saving a guessed time would turn it into a fact.
  const [clock, setClock] = useState(
    photo?.isDayOnly || photo?.guessedFrom ? "" : present.slice(11, 16),
  );
  const batch = useBatch("Set the date of");
  const save = async (taken: string | null) => {
    // For one photo, the field has shown its time, so an empty one takes it away.
    const keep_time = !photo && clock === "";
    const utc_offset_minutes = 0 - new Date().getTimezoneOffset();
    const tally = await batch.run(
      async () => files,
      ({ path }) =>
        change("action:media.set_date.v1", { path, taken, keep_time, utc_offset_minutes }),
    );
    Album.refresh();
    if (!tally || !isComplete(tally)) return;
    announce("The date is saved.");
    close();
  };
  const start = () => save(clock === "" ? day : `${day}T${clock}`);
  return (
    <BatchForm batch={batch} label="Date" submits="Save the date" start={start} close={close}>
      <div class="buttons">
        <label class="field">
          <span>Taken on</span>
          <input
            type="date"
            required
            max="9999-12-31"
            value={day}
            onInput={(event) => setDay(event.currentTarget.value)}
          />
        </label>
        <label class="field">
          <span>{photo ? "Time, if known" : "Time (empty keeps that of each photo)"}</span>
          <input
            type="time"
            value={clock}
            onInput={(event) => setClock(event.currentTarget.value)}
          />
        </label>
      </div>
      <div class="buttons">
        <button type="button" class="quiet" onClick={() => save(null)}>
          Use the file's own date
        </button>
      </div>
    </BatchForm>
  );
}
