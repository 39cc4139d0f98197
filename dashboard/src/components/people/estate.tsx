import { useEffect, useState } from "preact/hooks";
import { call } from "../../api.ts";
import { asError } from "../../live.ts";
import { plain } from "../../words.ts";
import { Problem } from "../problem.tsx";

interface Props {
  /** The person's key. */
  person: string;
  takesOver: boolean;
  choose: (takesOver: boolean) => void;
}

/** What a person who is revoked leaves behind, and whether the owner takes it over. */
export function Estate({ person, takesOver, choose }: Props) {
  const [things, setThings] = useState<string[]>([]);
  const [error, setError] = useState<Error | null>(null);
  // Asked once, because after the next change the person may be gone.
  useEffect(() => {
    call("query:person.estate.v1", { person }).then(
      (estate) => setThings(estate.things),
      (failure) => setError(asError(failure)),
    );
  }, [person]);
  return (
    <div class="notice estate">
      <b>This ends their access on every device.</b>
      <span>For a lost phone, keep the person, and sign it out under Devices.</span>
      <Problem error={error} />
      {things.length > 0 && (
        <>
          <span>They leave behind {plain(things.join(", "))}.</span>
          <label class="check">
            <input
              type="checkbox"
              checked={takesOver}
              onChange={(event) => choose(event.currentTarget.checked)}
            />
            Make all this mine
          </label>
          <small>
            Otherwise private folders stay closed to everyone, until you give them to somebody on
            this screen. The rest stops.
          </small>
        </>
      )}
    </div>
  );
}
