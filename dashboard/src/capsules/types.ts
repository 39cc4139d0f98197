// Short names for the generated types of capsules.

import type { Schemas } from "../operations.ts";

export type Capsule = Schemas["Capsule"];
export type Stat = Schemas["Stat"];
export type Listing = Schemas["CapsulePage"];
export type Rule = Schemas["Rule"];
export type Policy = Schemas["Policy"];
export type Transform = Schemas["Transform"];
export type Publisher = Schemas["Publisher"];
export type Report = Schemas["Report"];
export type Checked = Schemas["Checked"];
export type Collected = Schemas["Collected"];
export type Version = Schemas["TrashedVersion"];
export type DeletedFolder = Schemas["TrashedFolder"];
export type TrashStep = Schemas["TrashStep"];
