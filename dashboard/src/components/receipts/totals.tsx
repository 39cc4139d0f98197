import { useMemo } from "preact/hooks";
import { decimal, money } from "../../receipts/money.ts";
import type { Receipt } from "../../receipts/receipt.ts";
import { compare, type Total, totalsOf } from "../../receipts/totals.ts";
import { period } from "../../receipts/words.ts";
import { capital, count, number, plain } from "../../words.ts";
import { Some } from "../some.tsx";

const FIRST_TOTALS = 6;

export function Totals({ receipts }: { receipts: Receipt[] }) {
  const totals = useMemo(() => totalsOf(receipts), [receipts]);
  if (totals.length === 0) return null;
  return (
    <section aria-label="Totals">
      <h2>Totals</h2>
      <Some items={totals} first={FIRST_TOTALS} noun="totals">
        {(shown) => (
          <ul class="methods totals">
            {shown.map((sum, at) => (
              <Month key={`${sum.month} ${sum.currency}`} sum={sum} isFirst={at === 0} />
            ))}
          </ul>
        )}
      </Some>
    </section>
  );
}

function Month({ sum, isFirst }: { sum: Total; isFirst: boolean }) {
  const categories = [...sum.categories].sort(([, a], [, b]) => compare(b, a));
  const most = categories[0]?.[1] ?? 0n;
  return (
    <li>
      <details open={isFirst}>
        <summary>
          <span class="sum">
            {money(decimal(sum.total))} <small>{plain(sum.currency) || "no currency"}</small>
          </span>
          <b>{period(sum.month) || "Without a date"}</b>
          <span class="hint">
            {count(sum.receipts, "receipt")}
            {sum.doubted > 0 && <span class="attention">, {number(sum.doubted)} to review</span>}
          </span>
        </summary>
        <dl>
          {categories.map(([name, amount]) => (
            <div key={name}>
              <dt>{capital(plain(name))}</dt>
              <dd aria-hidden="true">
                <progress max={100} value={amount > 0n ? Number((100n * amount) / most) : 0} />
              </dd>
              <dd class="amount">{money(decimal(amount))}</dd>
            </div>
          ))}
          {sum.tax !== 0n && (
            <div class="soft">
              <dt>Tax included</dt>
              <dd class="amount">{money(decimal(sum.tax))}</dd>
            </div>
          )}
        </dl>
      </details>
    </li>
  );
}
