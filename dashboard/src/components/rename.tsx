import { useEffect, useRef, useState } from "preact/hooks";
import { useSender } from "../send.ts";
import { type NewTitle, useTitles } from "../titles/store.ts";
import { TITLE_CHARS_MAX, titleIn, titleOf } from "../titles/titles.ts";
import { Failure } from "./failure.tsx";

const LISTS = { series: "series", automation: "automations", person: "people" } as const;

type Subject = Pick<NewTitle, "kind" | "id">;

/** A button that opens a form for the title of one thing. It belongs in a row of buttons. */
export function Rename({ label = "Rename…", ...subject }: Subject & { label?: string }) {
  const [isOpen, setOpen] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const close = () => {
    setOpen(false);
    button.current?.focus();
  };
  return (
    <>
      <button ref={button} type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {label}
      </button>
      {isOpen && <TitleForm {...subject} done={close} />}
    </>
  );
}

function TitleForm({ kind, id, done }: Subject & { done: () => void }) {
  const [typed, setTyped] = useState(titleIn(useTitles().given[LISTS[kind]], id) ?? "");
  const { sending, send } = useSender();
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => field.current?.focus(), []);
  const save = async (event: SubmitEvent) => {
    event.preventDefault();
    if (await send("action:title.set.v1", { kind, id, title: titleOf(typed) })) done();
  };
  return (
    <form class="card rename" onSubmit={save}>
      <label class="field">
        <span>New name</span>
        <input
          ref={field}
          dir="auto"
          maxLength={TITLE_CHARS_MAX}
          autocomplete="off"
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </label>
      <small>Leave it empty to go by the ID again.</small>
      <div aria-live="polite">
        <Failure sending={sending} />
      </div>
      <button type="submit" disabled={sending.state === "waiting"}>
        Save the name
      </button>
    </form>
  );
}
