import type { Skipped } from "../../capsules/find.ts";
import type { Schemas } from "../../operations.ts";
import { count, plain } from "../../words.ts";
import { Install } from "../install.tsx";

type Cause = keyof Schemas["UnreadCauses"];

const CAUSES: Record<Cause, string> = {
  switched_off: "An owner has switched reading off for the folder.",
  waiting: "Reading goes on in the background.",
  model_missing: "Scans require the OCR model, which is a 30 MiB download.",
  program_missing: "No machine that is switched on has the program for it.",
};

interface Props {
  skipped: Skipped[];
  searchAgain: () => void;
}

/** Says which papers a search could not look into, and why. */
export function UnreadPapers({ skipped, searchAgain }: Props) {
  const unread = (cause: Cause) =>
    skipped.reduce((sum, it) => sum + (it.unread_causes?.[cause] ?? 0), 0);
  const causes = (Object.keys(CAUSES) as Cause[]).filter((cause) => unread(cause) > 0);
  const faults = skipped.flatMap((it) => Object.entries(it.faults ?? {}));
  const needsInstall = unread("model_missing") + unread("program_missing") > 0;
  return (
    <div class="unread-papers" aria-live="polite">
      {causes.map((cause) => (
        <p key={cause} class="soft">
          {count(unread(cause), "paper has", "papers have")} not been read yet. {CAUSES[cause]}
        </p>
      ))}
      {needsInstall && (
        <Install names={["ocr"]} label="Install OCR" isReady={unread("program_missing") === 0} />
      )}
      {(needsInstall || unread("waiting") > 0) && (
        <p>
          <button type="button" onClick={searchAgain}>
            Search again
          </button>
        </p>
      )}
      {faults.map(([path, fault]) => (
        <p key={path} class="soft">
          Not fully searched: {plain(`${path}: ${fault}`)}.
        </p>
      ))}
    </div>
  );
}
