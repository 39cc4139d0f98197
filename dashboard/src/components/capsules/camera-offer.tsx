import { useAccess } from "../../access.ts";
import { useAnswer } from "../../answer.ts";
import { isDenied } from "../../api.ts";
import { isMedia } from "../../capsules/kinds.ts";
import { type Upload, uploads } from "../../capsules/uploads.ts";
import { useCell } from "../../cell.ts";
import { useSender } from "../../send.ts";
import { plain } from "../../words.ts";
import { Failure } from "../failure.tsx";

/** Once photos have been added to `folder`, offers to make it a camera folder. */
export function CameraOffer({ folder }: { folder: string }) {
  const access = useAccess();
  const isPhoto = ({ state, transfer: { file, wanted } }: Upload) =>
    state === "done" &&
    wanted === folder + file.name &&
    isMedia({ path: wanted, content_type: file.type });
  const hasPhotos = useCell(uploads).some(isPhoto);
  const manages = access.may("list", folder) && access.may("delete", folder);
  return hasPhotos && manages && folder !== "/" ? <Offer key={folder} folder={folder} /> : null;
}

function Offer({ folder }: { folder: string }) {
  const { value, error } = useAnswer("query:camera.list.v1");
  const { sending, isBusy, send } = useSender();
  if (sending.state === "done") return <p role="status">{plain(folder)} is now a camera folder.</p>;
  // The node may deny the query to a person who sees no camera folder.
  const cameras = isDenied(error) ? [] : value?.folders;
  const isCamera = cameras?.some(
    (it) =>
      folder.startsWith(it.folder) && !it.except.some((path) => folder.startsWith(`${path}/`)),
  );
  if (isCamera !== false) return null;
  return (
    <div class="card">
      <p>
        A photo that you hide or delete returns if an app or somebody else adds it to{" "}
        {plain(folder)} again. A camera folder leaves it out, and lets no sync app replace or delete
        its files.
      </p>
      <Failure sending={sending} />
      <button
        type="button"
        disabled={isBusy}
        onClick={() => void send("action:camera.add.v1", { folder })}
      >
        Make it a camera folder
      </button>
    </div>
  );
}
