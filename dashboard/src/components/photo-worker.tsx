import { useAnswer } from "../answer.ts";
import { useExtensions } from "./extensions/shipped.tsx";
import { Install } from "./install.tsx";

/** While the extension photos has no worker: the offer of one. */
export function MissingPhotoWorker() {
  const runs = useExtensions()?.some(({ name, active }) => name === "photos" && active !== null);
  return runs ? <UnlessWorker /> : null;
}

function UnlessWorker() {
  const workers = useAnswer("query:jobs.overview.v1").value?.workers;
  if (workers === undefined || workers.some(({ runs_tasks }) => runs_tasks)) return null;
  return (
    <div class="card asking">
      <p>
        <b>Thumbnails need a worker.</b>
      </p>
      <PhotoWorker />
    </div>
  );
}

export function PhotoWorker() {
  return (
    <>
      <p>
        This machine can be the worker from now on. It gets the <code>worker</code> role, so it can
        take jobs. It can also read /photos and write to /processed_photos.
      </p>
      <Install names={["photo-worker"]} label="Grant that and start the worker" isReady />
    </>
  );
}
