// Decides whether the page leaves its member, and for which one.

import { Cell } from "../cell.ts";
import { token } from "../session.ts";
import { introduce, refusers } from "./acceptance.ts";
import { hasOtherMembers, type Identity, isOfMember, learn, members } from "./identity.ts";
import { after, answersApart, examine, type Health, identify } from "./probe.ts";
import { Server, server } from "./server.ts";

/** After so long without an answer, the page compares its member with the others. */
const SILENCE_MS = 2_000;
/** The least time that a silent member gets, once another one has answered. */
const GRACE_MS = 3_000;
/** So long does the page wait for any answer, before it says that there is none. */
const SEARCH_MS = 5_000;
/** After an election, the members become ready within this time of each other. */
const SETTLING_MS = 1_000;
/** After so long without any answer at the realm's name, the page turns to a member's own address. */
const UNHEARD_MS_MAX = 30_000;

/** Whether this browser has had an answer from a second member. Null until it has tried. */
export const reachesOthers = new Cell<boolean | null>(null);
/** Whether the present member is dead, and the page has found no other one. */
export const isStranded = new Cell(false);

interface Candidate extends Health {
  origin: string;
}

let checking: Promise<void> | null = null;

/** Examines the present member, and moves if another one serves better. Callers share one check. */
export function check(): Promise<void> {
  if (!hasOtherMembers() || token.value === null) return Promise.resolve();
  checking ??= decide(server.value).finally(() => {
    checking = null;
  });
  return checking;
}

/** Learns the members from the present one, and finds out whether this browser could move to them. */
export async function survey(): Promise<void> {
  const at = server.value;
  const told = await identify(at.origin);
  if (told === null || !note(at, told)) return;
  if (!hasOtherMembers() || reachesOthers.value) return;
  const others = members().filter(({ node }) => node !== told.node);
  await Promise.all(others.map(({ url }) => candidateAt(url, at)));
  reachesOthers.value ??= false;
}

async function decide(at: Server): Promise<void> {
  const begunMs = performance.now();
  const probe = examine(at.origin).then((health) =>
    health && note(at, health.identity) ? health : null,
  );
  const health = await Promise.race([probe, after(SILENCE_MS)]);
  if (canServe(health)) return;
  if (health) return leaveUnready(at);
  if (health === undefined && (await isOnlySlow(at, probe))) return;
  const next = await find(at, { mustBeReady: false });
  // The phone's own network may have been away, and be back for all members.
  if (at.heardMs > begunMs && health === undefined) return;
  if (next !== null) await move(at, next);
  if (server.value !== at) return;
  await Promise.race([probe, after(SEARCH_MS)]);
  isStranded.value = at.heardMs < begunMs;
}

/** A member without a leader still shows its values, so only a ready one is better. */
async function leaveUnready(at: Server): Promise<void> {
  const next = await find(at, { mustBeReady: true });
  if (next === null) return;
  await after(SETTLING_MS);
  const health = await Promise.race([examine(at.origin), after(SILENCE_MS)]);
  if (!canServe(health)) await move(at, next);
}

/** Keeps what the present member has told. False if a stranger has taken its address. */
function note(at: Server, told: Identity): boolean {
  if (!at.isOwnOrigin && !isOfMember(told)) return false;
  at.node = told.node;
  at.heardMs = performance.now();
  isStranded.value = false;
  learn(told);
  return true;
}

function canServe(health: Health | null | undefined): boolean {
  return health?.isReady === true && !refusers.has(health.identity.node);
}

/** A slow network delays all members alike. So silence counts only while another member answers much sooner. */
async function isOnlySlow(at: Server, probe: Promise<Health | null>): Promise<boolean> {
  const own = members().find(({ node }) => node === at.node);
  // It has never answered: the page came from the browser's own copy.
  if (own === undefined) return false;
  // The realm's name may lead to a dead machine, while the node that it once led to lives.
  if (at.origin !== own.url && performance.now() - at.heardMs > UNHEARD_MS_MAX) return false;
  const begunMs = performance.now();
  const lives = await Promise.race([probe.then(Boolean), answersApart(own.url), graceOver(at)]);
  return lives || at.heardMs > begunMs;
}

/** Times the others on new connections too, because their handshakes take most of the time. */
async function graceOver(at: Server): Promise<false> {
  const begunMs = performance.now();
  const others = members().filter(({ node }) => node !== at.node);
  const answers = others.map(async ({ url }) => (await answersApart(url)) || Promise.reject());
  await Promise.race([Promise.any(answers).catch(() => {}), after(SEARCH_MS)]);
  await after(Math.max(GRACE_MS, 2 * (performance.now() - begunMs)));
  return false;
}

/** The first member that answers at another origin than `at`, preferring a ready one. */
function find(at: Server, { mustBeReady }: { mustBeReady: boolean }): Promise<Candidate | null> {
  const origins = new Set([location.origin, ...members().map(({ url }) => url)]);
  origins.delete(at.origin);
  const tries = [...origins].map(async (origin) => {
    const found = await candidateAt(origin, at);
    const isFit = found && !refusers.has(found.identity.node) && (found.isReady || !mustBeReady);
    if (!isFit) throw new Error(`${origin} cannot take over`);
    if (!found.isReady) await after(SETTLING_MS);
    return found;
  });
  return Promise.race([Promise.any(tries), after(SEARCH_MS).then(() => null)]).catch(() => null);
}

/** The token goes to no origin that has not passed here. */
async function candidateAt(origin: string, at: Server): Promise<Candidate | null> {
  const health = await examine(origin);
  if (health === null || !isOfMember(health.identity)) return null;
  if (health.identity.node !== at.node) reachesOthers.value = true;
  return { ...health, origin };
}

async function move(at: Server, { origin, identity }: Candidate): Promise<void> {
  if (!(await introduce(origin, identity.node))) return;
  at.replaceBy(new Server(origin, identity.node));
  isStranded.value = false;
}
