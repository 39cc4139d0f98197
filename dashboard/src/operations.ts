// The node's operations as types, from the generated client. Only types are imported, so the page gets no larger.

import type { components, Operations } from "../../clients/typescript/src/document.ts";
import type { Json } from "./json.ts";

/** The generator writes `unknown` for a field that can hold any JSON. */
type WithJson<T> = unknown extends T
  ? Json
  : T extends object
    ? { [Field in keyof T]: WithJson<T[Field]> }
    : T;

/** An integer beyond 2^53 is typed as a number here, but arrives as a bigint: see `json.ts`. */
export type Schemas = WithJson<components["schemas"]>;

/** The name of an operation, like `query:kv.get.v1`. */
export type Operation = keyof Operations;
export type Input<Name extends Operation> = WithJson<Operations[Name]["input"]>;
export type Output<Name extends Operation> = WithJson<Operations[Name]["output"]>;

/** The operations whose input has no required field. */
export type OperationWithOptionalInput = {
  [Name in Operation]: Record<never, never> extends Operations[Name]["input"] ? Name : never;
}[Operation];
