import { useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { BACKUP_STATUS } from "../../care.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";
import { Command } from "../command.tsx";

/** Two ways to restore: the trash for a file, and a backup if the file is no longer there. */
export function Restoring() {
  const { home } = useAccess();
  const last = useAnswer(BACKUP_STATUS).value?.last;
  if (home === null && last == null) return null;
  return (
    <section aria-labelledby="bring-back">
      <h2 id="bring-back">Restore</h2>
      <div class="card">
        {home !== null && (
          <>
            <p>Deleted files and earlier versions are in the trash.</p>
            <div class="buttons">
              <a class="button" href={to.trash(home)}>
                Restore a file
              </a>
            </div>
          </>
        )}
        {last && <Restore place={word(last.to)} id={word(last.id)} />}
      </div>
    </section>
  );
}

function Restore({ place, id }: { place: string; id: string }) {
  const restore = `althing restore ${place} --id ${id}`;
  return (
    <details>
      <summary>Restore from the last backup</summary>
      <p>To copy one file or folder into the folder “out”, without changing the house:</p>
      <Command>{`${restore} --path /PATH --to out/`}</Command>
      <p>To restore the whole house, on a new machine or on this one while its node is stopped:</p>
      <Command>{restore}</Command>
      <p>To list the older backups in this location, with their IDs:</p>
      <Command>{`althing backup ${place} --list`}</Command>
    </details>
  );
}

/** `text` as one word of a shell. */
function word(text: string): string {
  return /^[\w/.:-]+$/.test(text) ? text : `'${plain(text).replaceAll("'", "'\\''")}'`;
}
