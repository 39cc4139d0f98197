import { useAnswer, usePolled } from "../answer.ts";
import { isDenied, isKind } from "../api.ts";
import { nameIn } from "../capsules/path.ts";
import { Problem } from "../components/problem.tsx";
import { Fields } from "../components/receipts/fields.tsx";
import { Paper } from "../components/receipts/paper.tsx";
import { Questions } from "../components/receipts/questions.tsx";
import { ExtensionNotice, ModelNotice } from "../components/receipts/setup.tsx";
import { Title } from "../components/title.tsx";
import { type Reading, readingOf } from "../receipts/reading.ts";
import { type Receipt, receiptOf } from "../receipts/receipt.ts";
import { LEFT_OUT, period, price, titleOf } from "../receipts/words.ts";
import { to } from "../route.ts";
import { plain } from "../words.ts";

export function ReceiptPage({ path }: { path: string }) {
  const { value, error } = useAnswer("query:vdfs.get_entry.v1", { entry: path });
  const isMissing = isKind(error, "not-found");
  const receipt = value === null || isMissing || isDenied(error) ? null : receiptOf(value);
  const title = receipt ? titleOf(receipt) : plain(nameIn(path));
  return (
    <div class="receipts">
      <p class="crumbs">
        <span>
          <a href={to.receipts}>Receipts</a>
        </span>
      </p>
      <Title tab={title}>{title}</Title>
      {isMissing ? (
        <p class="lead">No receipt has this path. It may have been moved or removed.</p>
      ) : (
        <Problem error={error} />
      )}
      {receipt && <Parts receipt={receipt} />}
    </div>
  );
}

function Parts({ receipt }: { receipt: Receipt }) {
  const { path } = receipt;
  const { value: reading, error } = usePolled(`reading ${path}`, () => readingOf(path));
  return (
    <>
      <Standing {...receipt} />
      <ExtensionNotice />
      {receipt.status === "waiting" && <ModelNotice receipts={[receipt]} />}
      <Problem error={error} />
      {reading && <Origin {...reading} />}
      <Questions receipt={receipt} />
      <div class="sides">
        <Paper path={path} reading={reading} />
        {receipt.status !== "skipped" && (
          <Fields receipt={receipt} sources={reading?.sources ?? {}} />
        )}
      </div>
      {reading && reading.items.length > 0 && <Items {...reading} />}
      <p class="soft">
        To rename or remove the file, open <a href={to.capsule(path)}>{plain(path)}</a>.
      </p>
    </>
  );
}

function Standing({ status, total, currency, date, sameAs, isPending, isOutdated }: Receipt) {
  return (
    <p class="lead" role="status">
      {status === "counted" ? (
        <>
          Counted as <b>{price(total, currency)}</b>
          {date !== "" && ` on ${period(date)}`}.
        </>
      ) : (
        `Not in the totals: ${LEFT_OUT[status]}.`
      )}
      {sameAs !== "" && (
        <>
          {" "}
          See <a href={to.receipt(sameAs)}>{plain(nameIn(sameAs))}</a>.
        </>
      )}
      {isOutdated && " The file has new content, which has not been read yet."}
      {isPending && " A correction is waiting for the extension."}
    </p>
  );
}

function Origin({ attachment, model, chosen }: Reading) {
  const facts = [
    attachment !== "" && `The values are from the attachment ${attachment}.`,
    chosen.length > 0 && `The model ${model} chose among the printed values: ${chosen.join(", ")}.`,
  ].filter(Boolean);
  return facts.length === 0 ? null : <p class="soft">{plain(facts.join(" "))}</p>;
}

function Items({ items }: Reading) {
  return (
    <>
      <h2>Items</h2>
      <table>
        <thead>
          <tr>
            <th scope="col">Item</th>
            <th scope="col">Amount</th>
          </tr>
        </thead>
        <tbody>
          {items.map(({ name, amount }, at) => (
            <tr key={at}>
              <td>{plain(name)}</td>
              <td>{price(amount)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}
