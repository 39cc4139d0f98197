import { useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { BACKUP_STATUS, type Backups } from "../../care.ts";
import { to } from "../../route.ts";
import { plain } from "../../words.ts";
import { Command } from "../command.tsx";

/** The ways back: the trash for a file, and a backup if the trash has it no more. */
export function BringBack() {
  const { home } = useAccess();
  const last = useAnswer<Backups>(BACKUP_STATUS).value?.last;
  if (home === null && last === undefined) return null;
  return (
    <section aria-labelledby="bring-back">
      <h2 id="bring-back">Bring back</h2>
      <div class="card">
        {home !== null && (
          <>
            <p>Deleted files and the older versions of files lie in the trash.</p>
            <div class="buttons">
              <a class="button" href={to.trash(home)}>
                Bring back a file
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
      <p>One file or folder, into the folder “out”. The house stays as it is:</p>
      <Command>{`${restore} --path /PATH --to out/`}</Command>
      <p>The whole house, on a new machine, or on this one while its node is stopped:</p>
      <Command>{restore}</Command>
      <p>The older backups of this place, with their ids:</p>
      <Command>{`althing backup ${place} --list`}</Command>
    </details>
  );
}

/** `text` as one word of a shell. */
function word(text: string): string {
  return /^[\w/.:-]+$/.test(text) ? text : `'${plain(text).replaceAll("'", "'\\''")}'`;
}
