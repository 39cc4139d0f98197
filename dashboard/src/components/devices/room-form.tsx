import { useId, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { needsUpgrade } from "../../api.ts";
import { useSender } from "../../send.ts";
import { useTitles } from "../../titles/store.ts";
import { deviceOf, TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { Failure } from "../failure.tsx";

/** Puts the device of `series` in a room, with all its switches and sensors. */
export function RoomForm({ series }: { series: string }) {
  const id = deviceOf(series);
  const { rooms = {} } = useTitles().given;
  const names = [...new Set(Object.values(rooms))];
  const [typed, setTyped] = useState<string | null>(null);
  const { sending, send, forget } = useSender();
  const list = useId();
  if (!useAccess().may("put", `/readings/${id}`)) return null;
  const value = typed ?? rooms[id] ?? "";
  const save = (event: SubmitEvent) => {
    event.preventDefault();
    void send("action:title.set_room.v1", { id, room: titleOf(value) });
  };
  return (
    <form class="room-form buttons" onSubmit={save}>
      <label class="field">
        <span>Room</span>
        <input
          dir="auto"
          list={list}
          maxLength={TITLE_CHARS_MAX}
          autocomplete="off"
          value={value}
          onInput={(event) => {
            setTyped(event.currentTarget.value);
            forget();
          }}
        />
      </label>
      <datalist id={list}>
        {names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <button type="submit" class="second" disabled={sending.state === "waiting"}>
        Set the room
      </button>
      <div aria-live="polite">
        {sending.state === "done" && <small>Saved.</small>}
        {sending.state === "failed" && needsUpgrade(sending.error) ? (
          <small>Not saved: this machine needs an upgrade to store rooms.</small>
        ) : (
          <Failure sending={sending} />
        )}
      </div>
    </form>
  );
}
