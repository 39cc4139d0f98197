import { useEffect, useRef, useState } from "preact/hooks";
import { useSender } from "../send.ts";
import { type NewTitle, useTitles } from "../titles/store.ts";
import { TITLE_CHARS_MAX, titleIn, titleOf } from "../titles/titles.ts";
import { Form } from "./form.tsx";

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
      <button ref={button} type="button" aria-expanded={isOpen} onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen && <TitleForm {...subject} close={close} />}
    </>
  );
}

function TitleForm({ kind, id, close }: Subject & { close: () => void }) {
  const [typed, setTyped] = useState(titleIn(useTitles().given[LISTS[kind]], id) ?? "");
  const sender = useSender();
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => field.current?.focus(), []);
  const save = () => sender.send("action:title.set.v1", { kind, id, title: titleOf(typed) });
  return (
    <Form
      class="card rename"
      label="Rename"
      submits="Save the name"
      done="The name is saved."
      sender={sender}
      save={save}
      close={close}
    >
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
      <small>Leave it empty to remove the name that was given here.</small>
    </Form>
  );
}
