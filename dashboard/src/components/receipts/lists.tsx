import { useState } from "preact/hooks";
import { openDoubts, type Receipt } from "../../receipts/receipt.ts";
import { LEFT_OUT, period, price, titleOf } from "../../receipts/words.ts";
import { to } from "../../route.ts";
import { count, plain } from "../../words.ts";
import { Some } from "../some.tsx";
import { Questions } from "./questions.tsx";

const FIRST_QUESTIONS = 3;
const FIRST_RECEIPTS = 25;

/** An answered receipt keeps its place, so a person sees the result and can still open it. */
export function Review({ receipts }: { receipts: Receipt[] }) {
  const [answered, setAnswered] = useState<ReadonlySet<string>>(new Set());
  const isOpen = (receipt: Receipt) => openDoubts(receipt).length > 0;
  const listed = receipts.filter((receipt) => isOpen(receipt) || answered.has(receipt.path));
  if (listed.length === 0) return null;
  // An answer may change the date, but never the revision.
  listed.sort((a, b) => b.revision - a.revision);
  const open = listed.filter(isOpen).length;
  return (
    <section aria-label="Review">
      <h2>
        {open === 0
          ? "All questions are answered"
          : `${count(open, "receipt needs", "receipts need")} review`}
      </h2>
      <Some items={listed} first={FIRST_QUESTIONS} noun="to review">
        {(shown) => (
          <ul class="list review">
            {shown.map((receipt) => (
              <li key={receipt.path}>
                <Row receipt={receipt} />
                <Questions
                  receipt={receipt}
                  onAnswer={() => setAnswered(new Set(answered).add(receipt.path))}
                />
              </li>
            ))}
          </ul>
        )}
      </Some>
    </section>
  );
}

export function Files({ receipts }: { receipts: Receipt[] }) {
  return (
    <section aria-label="Files">
      <h2 aria-live="polite">
        {receipts.length === 0 ? "No receipt matches" : count(receipts.length, "file")}
      </h2>
      <Some items={receipts} first={FIRST_RECEIPTS} noun="files">
        {(shown) => (
          <ul class="list">
            {shown.map((receipt) => (
              <li key={receipt.path}>
                <Row receipt={receipt} isMarked={openDoubts(receipt).length > 0} />
              </li>
            ))}
          </ul>
        )}
      </Some>
    </section>
  );
}

function Row({ receipt, isMarked }: { receipt: Receipt; isMarked?: boolean }) {
  const { path, date, category, status, total, currency, isPending } = receipt;
  const facts = [
    period(date),
    LEFT_OUT[status] || plain(category),
    isPending && "correction pending",
  ];
  return (
    <a href={to.receipt(path)}>
      <b>{titleOf(receipt)}</b>
      <span class="soft">
        {facts.filter(Boolean).join(" · ")}
        {isMarked && <span class="attention"> · needs review</span>}
      </span>
      <span class={status === "counted" ? "amount" : "amount left-out"}>
        {price(total, currency)}
      </span>
    </a>
  );
}
