import { useCell } from "../../cell.ts";
import { house } from "../../live.ts";
import { plain } from "../../words.ts";

/** The name of a member. */
export function Name({ member }: { member: number }) {
  const machine = useCell(house)?.machines.find(({ id }) => id === member);
  return <>{plain(machine?.name ?? `Machine ${member}`)}</>;
}
