import { useState } from "preact/hooks";
import { useAccess } from "../../access.ts";
import { lazy } from "../lazy.tsx";

const ShareForm = lazy(() => import("./share-form.tsx").then((it) => it.ShareForm));

/** The button that shares a folder by a link. */
export function Share({ folder }: { folder: string }) {
  const [isOpen, setOpen] = useState(false);
  if (!useAccess().mayShare(folder)) return null;
  return (
    <>
      <div class="buttons">
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          Share…
        </button>
      </div>
      {isOpen && <ShareForm folder={folder} close={() => setOpen(false)} />}
    </>
  );
}
