export type { Read } from "./calls.js";
export type { components, Operations } from "./document.js";
export { AlthingError, CallsFailed } from "./error.js";
export type { Downloaded, GetOptions, PutOptions, Source, Stored, Target } from "./files.js";
export type { Options } from "./members.js";
export { type Input, Node, type Operation, type Output, type Watched } from "./node.js";
export type { Begin, Followed } from "./stream.js";
