/** Args without a required field may be left out. */
type Args<T> = Record<string, never> extends T ? [args?: T] : [args: T];
// biome-ignore lint/suspicious/noExplicitAny: a contract does not describe its outputs
type Output = any;

/** Why a request failed. */
export class Refusal extends Error {
  readonly kind: string;
  /** The code that the contract gave, if it has refused. */
  readonly code: string | null;
  readonly data: Output;
  /** Whether time may mend it. */
  readonly isPassing: boolean;
}

/** Calls a method. It takes effect once, however often this has to send it. */
export function call<M extends keyof Calls>(method: M, ...args: Args<Calls[M]>): Promise<Output>;

export function query<M extends keyof Queries>(method: M, ...args: Args<Queries[M]>): Promise<Output>;

/** Gives `onAnswer` the query's answer now, and after each change. Returns a function that stops this. */
export function follow<M extends keyof Queries>(
  method: M,
  args: Queries[M],
  onAnswer: (output: Output) => void,
  onError?: (error: Refusal) => void,
): () => void;

/** Stores a file, and gives its path in the realm. The manifest needs `http.uploads`. */
export function upload(file: Blob, name?: string): Promise<string>;

/** The address of an upload, for `src` or `href`. */
export function fileUrl(path: string): string;
