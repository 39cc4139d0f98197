import { useState } from "preact/hooks";
import { freeId, idOf } from "../../ids.ts";
import { useSender } from "../../send.ts";
import { seriesOf } from "../../switches.ts";
import { nameNew, useTitles } from "../../titles/store.ts";
import { TITLE_CHARS_MAX, titleOf } from "../../titles/titles.ts";
import { isolated } from "../../words.ts";
import { Form } from "../form.tsx";

const FIELDS = [
  ["topic", "Sensor topic", "tele/cellar/SENSOR"],
  ["field", "Field with the value, if the messages are JSON", "AM2301.Humidity"],
  ["unit", "Unit", "%"],
  ["place", "Place or device", "Cellar"],
  ["quantity", "What it measures", "Humidity"],
] as const;
const BLANK = { topic: "", field: "", unit: "", place: "", quantity: "" };

/** Records a sensor that does not announce itself. `taken` has the others, each as `DEVICE/NAME`. */
export function TopicForm({ taken }: { taken: string[] }) {
  const sender = useSender();
  const titles = useTitles();
  const [typed, setTyped] = useState(BLANK);
  const [place, quantity] = [titleOf(typed.place), titleOf(typed.quantity)];
  const siblings = taken.filter((name) => isSame(titles.device(seriesOf(name)), place));
  const isTaken = siblings.some((name) => isSame(titles.sensor(seriesOf(name)), quantity));
  const save = async () => {
    const [sibling] = siblings;
    const device = sibling
      ? deviceIn(sibling)
      : freeId(idOf(place) || "device", taken.map(deviceIn));
    const name = freeId(`${device}/${idOf(quantity) || "value"}`, taken);
    const source = { topic: typed.topic.trim(), field: typed.field.trim() || null };
    const input = { ...source, name, unit: typed.unit.trim(), revision: "" };
    if (!(await sender.send("action:mqtt.add.v1", input))) return false;
    setTyped(BLANK);
    await nameNew(
      { kind: "series", id: seriesOf(device), title: place, keep: sibling !== undefined },
      { kind: "series", id: seriesOf(name), title: quantity },
    );
    return true;
  };
  return (
    <details>
      <summary>Record another topic</summary>
      <Form
        class="card broker"
        label="A new sensor"
        submits="Add the sensor"
        done="The series begins with the sensor's next message."
        sender={sender}
        save={save}
        isOff={isTaken}
      >
        {FIELDS.map(([key, label, example]) => {
          const isName = key === "place" || key === "quantity";
          return (
            <label key={key} class="field">
              <span>{label}</span>
              <input
                dir="auto"
                required={isName || key === "topic"}
                maxLength={isName ? TITLE_CHARS_MAX : undefined}
                placeholder={example}
                autocomplete="off"
                autocapitalize="off"
                value={typed[key]}
                onInput={(event) => setTyped({ ...typed, [key]: event.currentTarget.value })}
              />
            </label>
          );
        })}
        {isTaken && !sender.isBusy && (
          <p class="problem" role="alert">
            Another sensor has this name. You can change it above.
          </p>
        )}
      </Form>
    </details>
  );
}

function isSame(shown: string, title: string): boolean {
  return shown.toLowerCase() === isolated(title).toLowerCase();
}

function deviceIn(name: string): string {
  return name.replace(/\/.*/, "");
}
