import { useAnswer } from "../answer.ts";
import { plain, size } from "../words.ts";
import { Install } from "./install.tsx";

export interface Model {
  name: string;
  model: string;
  licence: string;
  size: number;
  installed: boolean;
}

export function useModels() {
  return useAnswer<{ models: Model[] }>("query:models.list.v1");
}

export function InstallModel({ model }: { model: Model }) {
  return (
    <>
      <small>
        The node fetches {plain(model.model)} from huggingface.co: {size(model.size)}, under the
        licence {plain(model.licence)}.
      </small>
      <Install names={[model.name]} label={`Install the model ${plain(model.name)}`} isReady />
    </>
  );
}
