import type { ComponentChildren } from "preact";
import type { Batch } from "../../capsules/batch.ts";
import { useSettled } from "../../settled.ts";
import { Form } from "../form.tsx";
import { Report } from "./report.tsx";

interface Props {
  batch: Batch;
  label: string;
  submits: string;
  /** Runs the batch. */
  start: () => Promise<void>;
  close: () => void;
  isOff?: boolean;
  /** What the person should know afterwards. */
  notes?: ComponentChildren;
  /** Lead to where the files have gone. */
  links?: ComponentChildren;
  children: ComponentChildren;
}

/** The form for a change of many files. It gives way to the progress, and then to the outcome. */
export function BatchForm({ batch, start, notes, links, children, ...form }: Props) {
  const { state } = batch.progress;
  // After an objection, the same button agrees to it.
  const isSettled = useSettled(batch.progress);
  if (state !== "idle" && state !== "refused") {
    return (
      <BatchCard batch={batch} close={form.close} notes={notes}>
        {links}
      </BatchCard>
    );
  }
  return (
    <Form
      {...form}
      done={null}
      sender={{ sending: { state: "idle" }, isBusy: state === "refused" && !isSettled }}
      save={start}
    >
      {children}
      <Report batch={batch} />
    </Form>
  );
}

type CardProps = Pick<Props, "batch" | "close" | "notes" | "children">;

/** A batch that has begun. */
export function BatchCard({ batch, close, notes, children }: CardProps) {
  const isSettled = useSettled();
  return (
    <div class="card">
      <Report batch={batch} mayStop={isSettled} />
      {!batch.isBusy && (
        <>
          {notes}
          <div class="buttons">
            <button type="button" disabled={!isSettled} onClick={close}>
              Done
            </button>
            {isSettled && children}
          </div>
        </>
      )}
    </div>
  );
}
