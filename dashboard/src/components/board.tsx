// The board's own outputs: its row of LEDs and its small display.

import { usePolled } from "../answer.ts";
import { fetchOk } from "../api.ts";
import { dataAddress } from "../bytes.ts";
import { colourWord, lightOf } from "../colour.ts";
import { Problem } from "./problem.tsx";

export function Leds({ colours }: { colours: string[] }) {
  return (
    <ol class="leds" aria-label="LEDs">
      {colours.map((colour, at) => (
        <li key={at}>
          <i style={{ background: lightOf(colour) ?? "none" }} />
          <small>
            {at} {colourWord(colour) ?? "unknown"}
          </small>
        </li>
      ))}
    </ol>
  );
}

export function Screen() {
  const { value, error } = usePolled("the small display", picture);
  return (
    <>
      <Problem error={error} />
      {value !== null && (
        <img class="screen" src={value} alt="What the board's display shows now" />
      )}
    </>
  );
}

async function picture(): Promise<string> {
  const response = await fetchOk("/v1/board/screen.png", {});
  return dataAddress(await response.blob(), "image/png");
}
