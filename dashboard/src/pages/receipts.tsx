import { ReceiptText } from "lucide-preact";
import { useMemo } from "preact/hooks";
import { useAccess } from "../access.ts";
import { isDenied } from "../api.ts";
import { save } from "../capsules/content.ts";
import { useCell } from "../cell.ts";
import { Allowed } from "../components/allowed.tsx";
import { AddFiles } from "../components/capsules/add-files.tsx";
import { UploadList } from "../components/capsules/upload-list.tsx";
import { Empty } from "../components/empty.tsx";
import { Problem } from "../components/problem.tsx";
import { Files, Review } from "../components/receipts/lists.tsx";
import { ExtensionNotice, ModelNotice } from "../components/receipts/setup.tsx";
import { Totals } from "../components/receipts/totals.tsx";
import { Title } from "../components/title.tsx";
import { house } from "../live.ts";
import { csvOf } from "../receipts/csv.ts";
import { FOLDER, type Receipt } from "../receipts/receipt.ts";
import { find, newestFirst, periodsOf } from "../receipts/search.ts";
import { search, useReceipts } from "../receipts/store.ts";
import { period } from "../receipts/words.ts";
import { to } from "../route.ts";
import { count } from "../words.ts";

export function ReceiptsPage() {
  const isObserver = useCell(house)?.reads != null;
  return (
    <div class="receipts">
      <Title tab="Receipts">Receipts</Title>
      {isObserver ? (
        <p class="lead">
          This machine is an observer, so it has no receipts. Open the page of a member of the
          realm.
        </p>
      ) : (
        <>
          <p class="lead">
            Add receipts as photos, PDFs or emails. Althing reads the amounts and totals them.
          </p>
          <Allowed to="put" at={FOLDER}>
            <AddFiles folder={FOLDER} only="image/*,.heic,application/pdf,message/rfc822,.eml" />
          </Allowed>
          <UploadList linkTo={to.receipt} />
          <ExtensionNotice />
          <Contents />
        </>
      )}
    </div>
  );
}

function Contents() {
  const { items, listed, error } = useReceipts();
  const seesExtensions = useAccess().may("programs");
  const receipts = useMemo(
    () => newestFirst(items?.filter(({ status }) => status !== "skipped") ?? []),
    [items],
  );
  if (error && (items === null || isDenied(error))) return <Problem error={error} />;
  if (items === null)
    return <p class="soft">Loading… {listed > 0 && `${count(listed, "file")} so far.`}</p>;
  const unread = receipts.filter(
    ({ status, isOutdated }) => status === "unread" || isOutdated,
  ).length;
  return (
    <>
      <Problem error={error} />
      <ModelNotice receipts={receipts} />
      {!seesExtensions && unread === receipts.length && (
        <p class="attention">
          No receipt has been read so far. That needs an extension: ask an owner whether it is
          installed.
        </p>
      )}
      {unread > 0 && (
        <p class="soft dot catching-up">
          {count(unread, "file has", "files have")} not been read yet.
        </p>
      )}
      {receipts.length === 0 ? <NoReceipts /> : <Found receipts={receipts} />}
    </>
  );
}

function NoReceipts() {
  return (
    <Empty icon={ReceiptText} title="No receipts yet">
      <Allowed to="put" at={FOLDER} otherwise="Receipts that others add appear here.">
        <p>Add a photo or a PDF of one above.</p>
      </Allowed>
      <Allowed to="put" at="/.althing/credentials">
        <a class="button" href={to.accounts}>
          Connect a mailbox
        </a>
      </Allowed>
    </Empty>
  );
}

/** The search narrows everything below it, and the CSV. */
function Found({ receipts }: { receipts: Receipt[] }) {
  const wanted = useCell(search);
  const found = useMemo(() => find(receipts, wanted), [receipts, wanted]);
  const periods = useMemo(() => periodsOf(receipts), [receipts]);
  const name = wanted.period === "" ? "receipts.csv" : `receipts-${wanted.period}.csv`;
  return (
    <>
      <div class="filters">
        <input
          type="search"
          aria-label="Search the receipts"
          placeholder="Search merchant, amount, file…"
          value={wanted.text}
          onInput={(event) => {
            search.value = { ...wanted, text: event.currentTarget.value };
          }}
        />
        <select
          aria-label="Period"
          value={wanted.period}
          onChange={(event) => {
            search.value = { ...wanted, period: event.currentTarget.value };
          }}
        >
          {[...new Set(["", ...periods, wanted.period])].map((one) => (
            <option key={one} value={one}>
              {period(one) || "All time"}
            </option>
          ))}
        </select>
        <button
          type="button"
          disabled={!found.some(({ status }) => status === "counted")}
          onClick={() => save(csvOf(found), name)}
        >
          Download CSV
        </button>
      </div>
      <div class="sides">
        <Review receipts={found} />
        <Totals receipts={found} />
      </div>
      <Files receipts={found} />
    </>
  );
}
