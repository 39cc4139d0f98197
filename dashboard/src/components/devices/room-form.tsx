import { useId, useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { useSender } from "../../send.ts";
import { useTitles } from "../../titles/store.ts";
import { deviceOf, TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { Form } from "../form.tsx";

/** Puts the device of `series` in a room, with all its switches and sensors. */
export function RoomForm({ series }: { series: string }) {
  const id = deviceOf(series);
  const { rooms = {} } = useTitles().given;
  const names = [...new Set(Object.values(rooms))];
  const [typed, setTyped] = useState<string | null>(null);
  const sender = useSender();
  const list = useId();
  if (!useAccess().may("put", `/readings/${id}`)) return null;
  const value = typed ?? rooms[id] ?? "";
  const save = async () => {
    const title = titleOf(value);
    // "living room" means the room "Living room", unless this device is its only one.
    const [, known] =
      Object.entries(rooms).find(
        ([other, name]) => other !== id && name.toLowerCase() === title.toLowerCase(),
      ) ?? [];
    if (!(await sender.send("action:title.set_room.v1", { id, room: known ?? title })))
      return false;
    if (known) setTyped(known);
    return true;
  };
  return (
    <Form
      class="room-form"
      label="Where it is"
      submits="Set the room"
      done="Saved."
      sender={sender}
      save={save}
    >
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
            sender.forget();
          }}
        />
      </label>
      <datalist id={list}>
        {names.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </Form>
  );
}
