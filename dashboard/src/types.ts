// Short names for the generated types that many parts of the page use.

import type { Schemas } from "./operations.ts";

export type House = Schemas["House"];
export type HouseProblem = Schemas["Need"];
export type Machine = Schemas["Machine"];
export type Effect = Schemas["HouseEffect"];
export type LogPage = Schemas["LogPage"];
export type Entry = Schemas["ShownEntry"];
export type Instruction = Schemas["ShownInstruction"];
export type Outcome = Schemas["ShownOutcome"];
export type Emitted = Schemas["ShownEvent"];
export type Program = Schemas["Program"];
/** Only a call has events. */
export type Answer = Schemas["Answer"] | Schemas["CallOutput"];
export type Actor = Schemas["ShownActor"];
export type Step = Schemas["ShownStep"];
export type Sender = Schemas["ShownSender"];
export type Reply = Schemas["ReplyOutput"];
export type Readings = Schemas["Readings"];
export type Reading = Schemas["Reading"];
export type SeriesHistory = Schemas["HistoryOutput"];
export type Devices = Schemas["Devices"];
export type Device = Schemas["Device"];
export type Plugin = Schemas["PluginShown"];
