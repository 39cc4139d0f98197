// Adds the copying methods of arrays, which came with Safari 16 and Chrome 110.

const METHODS = {
  toReversed<T>(this: T[]): T[] {
    return [...this].reverse();
  },
  toSorted<T>(this: T[], compare?: (a: T, b: T) => number): T[] {
    return [...this].sort(compare);
  },
  toSpliced<T>(this: T[], ...change: [start: number, count: number, ...items: T[]]): T[] {
    const copy = [...this];
    copy.splice(...change);
    return copy;
  },
  with<T>(this: T[], index: number, value: T): T[] {
    if (index < -this.length || index >= this.length) throw new RangeError(`no index ${index}`);
    return this.toSpliced(index, 1, value);
  },
};

for (const [name, value] of Object.entries(METHODS)) {
  if (!(name in Array.prototype)) {
    Object.defineProperty(Array.prototype, name, { value, writable: true, configurable: true });
  }
}
