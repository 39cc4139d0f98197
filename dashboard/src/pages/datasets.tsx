import { Layers } from "lucide-preact";
import { SETTINGS } from "../access.ts";
import { useAnswer } from "../answer.ts";
import { isKind } from "../api.ts";
import { contentsOf, type Volume, ZFS } from "../capsules/zfs.ts";
import { Allowed } from "../components/allowed.tsx";
import { Frame } from "../components/capsules/frame.tsx";
import { Pages } from "../components/capsules/pages.tsx";
import { Command } from "../components/command.tsx";
import { Empty } from "../components/empty.tsx";
import { to } from "../route.ts";
import { plain } from "../words.ts";

export function DatasetsPage() {
  // Without the mount, a program called `zfs` is a user's own.
  const mount = useAnswer("query:kv.get.v1", { key: `/.althing/mounts/${ZFS}` });
  return (
    <Frame title="Datasets">
      <p class="lead">
        A dataset is a folder with snapshots. A snapshot keeps all its files as they were.
      </p>
      {isKind(mount.error, "not-found") && <None />}
      {!isKind(mount.error, "not-found") && (mount.value ?? mount.error) !== null && (
        <Pages<Volume> method="datasets" args={{}} none={<None />}>
          {(datasets) => (
            <ul class="list files datasets">
              {datasets.map((dataset) => (
                <li key={dataset.name}>
                  <a href={to.dataset(dataset.name)}>
                    <Layers aria-hidden="true" size={20} />
                    <b>{plain(dataset.name)}</b>
                    <span class="soft">{contentsOf(dataset)}</span>
                  </a>
                </li>
              ))}
            </ul>
          )}
        </Pages>
      )}
    </Frame>
  );
}

function None() {
  return (
    <Empty icon={Layers} title="No datasets yet">
      <Allowed to="put" at={SETTINGS} otherwise="An owner can turn a folder into one.">
        <p>This command turns a folder into one:</p>
        <Command>althing zfs adopt /photos</Command>
      </Allowed>
    </Empty>
  );
}
