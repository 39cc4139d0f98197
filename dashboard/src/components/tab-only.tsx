import { useCell } from "../cell.ts";
import { isTabOnly, keepForBrowser, signOut } from "../session.ts";

/** Says that the token of a link has not replaced the browser's sign-in, and offers that. */
export function TabOnly() {
  if (!useCell(isTabOnly)) return null;
  return (
    <aside class="card tab-only" aria-label="Sign-in">
      <p>This link signs in only this tab. Other tabs keep the earlier sign-in.</p>
      <div class="buttons">
        <button type="button" onClick={signOut}>
          Go back to it
        </button>
        <button type="button" onClick={keepForBrowser}>
          Replace it
        </button>
      </div>
    </aside>
  );
}
