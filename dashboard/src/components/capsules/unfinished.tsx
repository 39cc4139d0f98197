import { dismissUnfinished, unfinished } from "../../capsules/unfinished.ts";
import { useCell } from "../../cell.ts";
import { count } from "../../words.ts";
import "../../style/unfinished.css";

/** Says, on whichever screen opens next, that a closed tab had uploads left. */
export function UnfinishedUploads() {
  const total = Object.values(useCell(unfinished)).reduce((sum, files) => sum + files, 0);
  if (total === 0) return null;
  return (
    <aside class="notice unfinished" aria-label="Unfinished files">
      <p role="alert">
        <b>The page was closed with {count(total, "file")} left to upload.</b>
        <span>Choose the same files again. Those that have arrived are skipped.</span>
      </p>
      <button type="button" onClick={dismissUnfinished}>
        OK
      </button>
    </aside>
  );
}
