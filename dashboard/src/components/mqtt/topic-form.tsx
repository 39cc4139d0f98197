import { useSender } from "../../send.ts";
import { Failure } from "../failure.tsx";

const FIELDS = [
  ["topic", "Sensor topic", "tele/cellar/SENSOR"],
  ["field", "Field with the value, if the messages are JSON", "AM2301.Humidity"],
  ["unit", "Unit", "%"],
  ["name", "Place and quantity", "cellar/humidity"],
] as const;

/** Records a sensor that does not announce itself. */
export function TopicForm({ taken }: { taken: string[] }) {
  const { sending, send } = useSender();
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const form = event.currentTarget as HTMLFormElement;
    const typed = (name: string) => String(new FormData(form).get(name)).trim();
    const [topic, field, unit] = [typed("topic"), typed("field") || null, typed("unit")];
    if (await send("action:mqtt.add.v1", { name: typed("name"), topic, field, unit, revision: "" }))
      form.reset();
  };
  const check = (input: HTMLInputElement) => {
    const isTaken = input.name === "name" && taken.includes(input.value.trim());
    input.setCustomValidity(
      isTaken ? "Another sensor has this name. You can change it above." : "",
    );
  };
  return (
    <details>
      <summary>Record another topic</summary>
      <form class="card broker" onSubmit={submit}>
        {FIELDS.map(([name, label, example]) => (
          <label key={name} class="field">
            <span>{label}</span>
            <input
              name={name}
              required={name === "topic" || name === "name"}
              placeholder={example}
              autocomplete="off"
              autocapitalize="off"
              onInput={(event) => check(event.currentTarget)}
            />
          </label>
        ))}
        <div aria-live="polite">
          <Failure sending={sending} />
          {sending.state === "done" && <p>The series begins with the sensor's next message.</p>}
        </div>
        <button type="submit" disabled={sending.state === "waiting"}>
          Add the sensor
        </button>
      </form>
    </details>
  );
}
