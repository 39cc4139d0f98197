import { useRef, useState } from "preact/hooks";

/** A command for a terminal, and a button that copies it. `subject` tells several such buttons apart. */
export function Command(props: { children: string; subject?: string }) {
  const text = useRef<HTMLElement>(null);
  const [label, setLabel] = useState("Copy");
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(props.children);
      setLabel("Copied");
    } catch {
      // The browser does not let the page copy: the person does it with the keyboard.
      if (text.current) getSelection()?.selectAllChildren(text.current);
      setLabel("Selected");
    }
  };
  return (
    <span class="command">
      <code ref={text}>{props.children}</code>
      <button type="button" onClick={copy} onBlur={() => setLabel("Copy")}>
        <span role="status">{label}</span>
        {props.subject && <span class="unseen"> {props.subject}</span>}
      </button>
    </span>
  );
}
