import type { Arguments, Operation, Output } from "./call.js";

export { AlthingError, type Input, type Operation, type Output } from "./call.js";

export interface Options {
  /** How fresh a read is. An index waits until the node has applied that entry. */
  read?: "linearizable" | "local" | number;
  signal?: AbortSignal;
}

/** Runs an operation at the node that served this page, with the token of this browser. */
export function call<Name extends Operation>(
  operation: Name,
  ...rest: Arguments<Name, [options?: Options]>
): Promise<Output<Name>>;

/** As `fetch` for a path of this node, with the token. A refusal is thrown. */
export function request(path: string, options?: RequestInit): Promise<Response>;
