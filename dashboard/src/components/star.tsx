import { useSettled } from "../settled.ts";
import { Allowed } from "./allowed.tsx";

/** Adds a series to the home page, or removes it. */
export function Star(props: {
  name: string;
  isChosen: boolean;
  choose: (isChosen: boolean) => void;
}) {
  const isSettled = useSettled(props.isChosen);
  const label = `${props.name} on the home page`;
  return (
    <Allowed to="put" at="/page/sensors">
      <button
        type="button"
        class="star"
        aria-pressed={props.isChosen}
        aria-label={label}
        title={label}
        // Unlike `disabled`, this keeps the focus.
        aria-disabled={!isSettled}
        onClick={() => isSettled && props.choose(!props.isChosen)}
      >
        <svg viewBox="0 0 24 24" aria-hidden="true">
          <path d="M12 3.5l2.6 5.4 5.9.8-4.3 4.1 1.1 5.9-5.3-2.9-5.3 2.9 1.1-5.9L3.5 9.7l5.9-.8z" />
        </svg>
      </button>
    </Allowed>
  );
}
