// When the page checks its member. A dead machine sends no word, and an idle stream is quiet for long.

import { isOver, uploads } from "../capsules/uploads.ts";
import { house } from "../live.ts";
import { token } from "../session.ts";
import { isRemote } from "./addresses.ts";
import { check, survey } from "./move.ts";

const CHECK_EVERY_MS = 2_000;

export function watchServer(): void {
  if (location.protocol !== "https:") return;
  void survey();
  if (!isRemote()) return;
  checkIfInUse();
  setInterval(checkIfInUse, CHECK_EVERY_MS);
  token.watch(checkIfInUse);
  document.addEventListener("visibilitychange", () => {
    if (document.visibilityState === "visible") void survey();
    checkIfInUse();
  });
  surveyWhenMachinesChange();
}

function checkIfInUse(): void {
  if (document.visibilityState === "visible" || !uploads.value.every(isOver)) void check();
}

/** A page with one member checks nothing, so it would not hear of a second one. */
function surveyWhenMachinesChange(): void {
  let known = "";
  house.watch(() => {
    const now = JSON.stringify(house.value?.machines.map(({ id, state }) => [id, state]));
    if (now !== known) void survey();
    known = now;
  });
}
