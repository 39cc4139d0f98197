import { actor } from "althing/actor";
import { page, play } from "./probes.js";

export default actor({
  init: () => ({ answer: "", entries: [] }),

  handle(probe, state) {
    const entries = () => {
      if (state.entries.length === 0) state.entries = page();
      return state.entries;
    };
    return play(probe, entries, (answer) => ({ ...state, answer }));
  },
});
