import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { useZfs } from "../../capsules/zfs.ts";
import type { JsonObject } from "../../json.ts";
import { Problem } from "../problem.tsx";

const PAGE_ITEMS = 50;

interface Props<T> {
  method: string;
  args: JsonObject;
  /** Stands in place of a list without items. */
  none: ComponentChildren;
  children: (items: T[]) => ComponentChildren;
}

/** The items of a query of `zfs`, a page at a time. */
export function Pages<T>({ method, args, none, children }: Props<T>) {
  const [after, setAfter] = useState<string | null>(null);
  const { value, error } = useZfs<T>(method, { ...args, after, limit: PAGE_ITEMS });
  const next = value?.next ?? null;
  const isOnlyPage = after === null && next === null;
  return (
    <>
      <Problem error={error} />
      {value && (value.items.length === 0 && isOnlyPage ? none : children(value.items))}
      <PageButtons after={after} next={next} open={setAfter} />
    </>
  );
}

interface Cursors {
  after: string | null;
  next: string | null;
  open: (after: string | null) => void;
}

export function PageButtons({ after, next, open }: Cursors) {
  if (after === null && next === null) return null;
  return (
    <div class="buttons">
      <button type="button" disabled={after === null} onClick={() => open(null)}>
        First page
      </button>
      <button type="button" disabled={next === null} onClick={() => open(next)}>
        Next page
      </button>
    </div>
  );
}
