import type { Extension } from "../../extensions.ts";
import { plain } from "../../words.ts";
import { InstallModel, useModels } from "../models.tsx";
import { SHIPPED, ShippedExtension, type ShippedName } from "./shipped.tsx";

const USES: Record<string, string> = {
  ocr: "Reads the text of photos and scans.",
  embeddings:
    "Finds files by their meaning. For indexing, the machines are granted permission to read and write outside private folders, and to use OCR.",
};

/** The shipped extensions and the models that the realm lacks. */
export function Offers({ extensions }: { extensions: Extension[] }) {
  const lacks = (name: string) => !extensions.some((it) => it.name === name && it.active);
  const names = (Object.keys(SHIPPED) as ShippedName[]).filter(lacks);
  const models = useModels().value?.models.filter(({ installed }) => !installed) ?? [];
  if (names.length + models.length === 0) return null;
  return (
    <section aria-labelledby="offers">
      <h2 id="offers">Ready to install</h2>
      <ul class="list padded offers">
        {names.map((name) => (
          <li key={name}>
            <p>
              <b>{name}</b> {SHIPPED[name]}
            </p>
            <ShippedExtension name={name} />
          </li>
        ))}
        {models.map((model) => (
          <li key={model.name}>
            <p>
              <b>{plain(model.name)}</b> {USES[model.name]}
            </p>
            <InstallModel model={model} />
          </li>
        ))}
      </ul>
    </section>
  );
}
