import { useAccess } from "../../access.ts";

/** Whether the viewer can act on the node's remedies, most of which need an owner or a terminal. */
export function useMayRepair(): boolean {
  const access = useAccess();
  return access.managesNode || access.may("grant");
}
