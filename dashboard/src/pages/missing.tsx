import { Compass } from "lucide-preact";
import { Empty } from "../components/empty.tsx";
import { Title } from "../components/title.tsx";
import { to } from "../route.ts";

export function MissingPage() {
  return (
    <>
      <Title tab="Nothing here">There is no such page.</Title>
      <Empty icon={Compass} title="Check the address">
        <p>Part of it may have been lost when it was copied.</p>
        <a class="button" href={to.house}>
          Back to the start
        </a>
      </Empty>
    </>
  );
}
