// What the check must catch. Nothing runs this.

export async function tooNew(stream: ReadableStream<string>, list: readonly string[]) {
  for await (const text of stream) URL.canParse(text);
  return [AbortSignal.any([]), list.toSorted(), list.at(-1), /(?<=a)b/, new OffscreenCanvas(1, 1)];
}
