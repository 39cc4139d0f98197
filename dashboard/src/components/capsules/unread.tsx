import { isDenied } from "../../api.ts";
import { Denied } from "../problem.tsx";
import { Reason } from "../reason.tsx";

/** Unlike `Problem`, this also reports a lost connection, because the node may answer all other requests. */
export function Unread({ error, again }: { error: Error; again?: () => void }) {
  if (isDenied(error)) return <Denied error={error} />;
  return (
    <>
      <Reason message={error.message} />
      {again && (
        <button type="button" onClick={again}>
          Try again
        </button>
      )}
    </>
  );
}
