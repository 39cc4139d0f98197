import { log } from "althing/plugin";
import { page, play } from "./probes.js";

export const state = { probe: "" };

export function poll() {
  return play(state.probe, page, (text) => {
    log.info(`answer: ${text}`);
    return [];
  });
}
