import { isDenied } from "../../api.ts";
import { plain } from "../../words.ts";
import { Denied } from "../problem.tsx";

/** Unlike `Problem`, this also reports a lost connection, because the node may answer all other requests. */
export function Unread({ error, again }: { error: Error; again?: () => void }) {
  if (isDenied(error)) return <Denied error={error} />;
  return (
    <>
      <p class="problem" role="alert">
        {plain(error.message)}
      </p>
      {again && (
        <button type="button" onClick={again}>
          Try again
        </button>
      )}
    </>
  );
}
