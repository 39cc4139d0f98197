/** What the previous step of `migrate` gave to `continueAt`; null in the first step. */
export function cursor(): string | null;

/** Asks for another step, unless `next` is null. So it takes the `next` of a page as it is. */
export function continueAt(next: string | null): void;
