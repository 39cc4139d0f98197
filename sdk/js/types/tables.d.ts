interface Types {
  /** Below 2^53. */
  integer: number;
  number: number;
  text: string;
  boolean: boolean;
  /** In no key or index. */
  json: unknown;
}

/** With `?`, the column may be null. */
export type ColumnType = keyof Types | `${keyof Types}?`;

type ValueOf<T> = T extends `${infer Base extends keyof Types}?`
  ? Types[Base] | null
  : Types[T & keyof Types];

export type RowOf<Columns> = { -readonly [Name in keyof Columns]: ValueOf<Columns[Name]> };

export type Value = string | number | boolean | null;
/** A list if the key has several columns. */
export type Key = Value | readonly Value[];

export interface Range {
  /** The index that gives the order. Default: the key. */
  index?: string;
  /** The values of its first columns. */
  equal?: readonly Value[];
  /** The lowest value of the column after those. */
  from?: Value;
  /** A value above all those of that column. */
  below?: Value;
  reverse?: boolean;
  /** The `next` of the previous page. */
  after?: string | null;
  /** For a page, 1 to 1,000. Default: 100. */
  limit?: number;
}

/** What the node refuses is a `ContractError`, of the kind `conflict` if a key or a unique value is taken. */
export interface Table<Row> {
  readonly declaration: unknown;
  get(key: Key): Row | null;
  /** If the key is one integer and the row lacks it, it gets the next number. */
  insert(row: Partial<Row>): Row;
  /** Adds a row, or replaces the one with its key. */
  put(row: Partial<Row>): Row;
  /** Sets the columns that `changes` has. */
  update(key: Key, changes: Partial<Row>): Row;
  /** True when the row was there. */
  delete(key: Key): boolean;
  page(range?: Range): { rows: Row[]; next: string | null };
  /** Fetches page by page, as the rows are used. `limit` counts them all. */
  rows(range?: Range): Generator<Row, void, void>;
}

type Order<Columns> = keyof Columns | readonly (keyof Columns)[];

/** Declares a table. List it in the contract's `tables`. */
export function table<const Columns extends Record<string, ColumnType>>(
  name: string,
  declaration: {
    columns: Columns;
    key: Order<Columns>;
    /** The node builds a new one when the contract is upgraded. */
    indexes?: Record<string, Order<Columns>>;
    /** No two rows may agree in these. A row with a null there is left out. */
    unique?: Record<string, Order<Columns>>;
  },
): Table<RowOf<Columns>>;
