import { useAnswer } from "../answer.ts";
import type { Schemas } from "../operations.ts";
import { plain, size } from "../words.ts";
import { Install } from "./install.tsx";

export type Model = Schemas["ListedModel"];

export function useModels() {
  return useAnswer("query:models.list.v1");
}

export function InstallModel({ model }: { model: Model }) {
  return (
    <>
      <small>
        The node downloads {plain(model.model)} from {plain(model.site)}: {size(model.size)},
        licensed under {plain(model.licence)}.
      </small>
      <Install names={[model.name]} label={`Install the model ${plain(model.name)}`} isReady />
    </>
  );
}
