import { Search } from "lucide-preact";
import { useAccess } from "../access.ts";
import { go, type Route, to } from "../route.ts";

/** A search also asks the model for the meaning, so it begins with Enter and not with each letter. */
export function SearchBox({ here }: { here: Route }) {
  const text = here.page === "search" ? here.text : "";
  const { home, browsed } = useAccess();
  if (home === null || browsed !== null) return null;
  const search = (form: HTMLFormElement) => {
    const typed = String(new FormData(form).get("text")).trim();
    if (typed !== "") go(to.search(typed));
  };
  return (
    <search aria-label="All files" class="search-box">
      <form
        key={text}
        onSubmit={(event) => {
          event.preventDefault();
          search(event.currentTarget);
        }}
      >
        <Search aria-hidden="true" size={20} strokeWidth={1.75} />
        <input
          type="search"
          name="text"
          aria-label="Find files"
          placeholder="Find files or dates"
          enterkeyhint="search"
          maxLength={200}
          defaultValue={text}
        />
      </form>
    </search>
  );
}
