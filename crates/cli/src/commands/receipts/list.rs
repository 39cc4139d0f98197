//! The query: receipts as a table and as CSV.

use super::{SUMMARY, cell, check_range, currency, day, is_within, search, show, unread};
use crate::{
    commands::{readings::csv, rows, text},
    context::{Context, Remote},
    exit::Outcome,
    output::{counted, printable, table},
};
use althing_protocol::Result;
use althing_vdfs::Entry;
use serde_json::{Map, Value, json};

const COLUMNS: [&str; 9] =
    ["date", "merchant", "category", "total", "tax", "currency", "status", "needs_review", "path"];

#[derive(Debug, clap::Args)]
pub(crate) struct Filter {
    /// Only receipts of this month, like 2026-03
    #[arg(long, value_parser = month, conflicts_with_all = ["from", "to"])]
    month: Option<String>,
    /// The first year, month or day, like 2026, 2026-03 or 2026-03-24
    #[arg(long, value_name = "DATE", value_parser = period)]
    from: Option<String>,
    /// The last year, month or day
    #[arg(long, value_name = "DATE", value_parser = period)]
    to: Option<String>,
    /// Only merchants with this text in their name, in any letter case
    #[arg(long, value_name = "TEXT")]
    merchant: Option<String>,
    /// Only this category, like groceries
    #[arg(long)]
    category: Option<String>,
    /// Only this currency, like EUR
    #[arg(long, value_name = "CODE", value_parser = currency)]
    currency: Option<String>,
    /// Only receipts that need review
    #[arg(long)]
    review: bool,
}

fn month(text: &str) -> Result<String, String> {
    day(&format!("{text}-01")).map(|_| text.into()).map_err(|_| "wants a month like 2026-03".into())
}

fn period(text: &str) -> Result<String, String> {
    let exists = ["", "-01", "-01-01"].iter().any(|rest| day(&format!("{text}{rest}")).is_ok());
    exists.then(|| text.into()).ok_or_else(|| "wants 2026, 2026-03 or 2026-03-24".into())
}

impl Filter {
    /// The conditions that the node checks.
    fn equal_fields(&self) -> Map<String, Value> {
        let texts =
            [("month", &self.month), ("category", &self.category), ("currency", &self.currency)];
        let texts =
            texts.into_iter().filter_map(|(name, text)| Some((name.into(), json!(text.as_ref()?))));
        texts.chain(self.review.then(|| ("review".into(), true.into()))).collect()
    }

    /// The other conditions.
    fn takes(&self, receipt: &Value) -> bool {
        let (date, merchant) = (receipt["date"].as_str(), text(receipt, "merchant").to_lowercase());
        is_within(date, self.from.as_deref(), self.to.as_deref())
            && self.merchant.as_ref().is_none_or(|part| merchant.contains(&part.to_lowercase()))
    }
}

/// The summaries that meet the filter, each with its `path`, by date.
async fn find(remote: &Remote, filter: &Filter) -> Result<Vec<Value>> {
    check_range(filter.from.as_deref(), filter.to.as_deref())?;
    let summary = |mut entry: Entry| {
        let mut summary = entry.metadata.remove(SUMMARY)?;
        summary.insert("path".into(), entry.path.into());
        Some(Value::Object(summary)).filter(|receipt| filter.takes(receipt))
    };
    let mut receipts = search(remote, json!({SUMMARY: filter.equal_fields()}), summary).await?;
    receipts.sort_by_cached_key(|receipt| text(receipt, "date"));
    Ok(receipts)
}

pub(super) async fn list(context: &Context, filter: &Filter) -> Outcome {
    let remote = context.remote().await?;
    let output = json!({"receipts": find(&remote, filter).await?});
    let layout = if filter.review { with_reasons } else { as_table };
    context.out.show(&output, || layout(rows(&output, "receipts")))?;
    Ok(unread::note(context, &remote).await?)
}

/// The table, and below it the reason of each doubt.
pub(super) fn with_reasons(receipts: &[Value]) -> String {
    let reasons = receipts.iter().flat_map(|receipt| {
        let doubts = rows(receipt, "needs_review").iter();
        doubts.map(move |doubt| vec![text(receipt, "path"), show::question(doubt)])
    });
    format!("{}\n\n{}", as_table(receipts), table(&["FILE", "REASON"], reasons, ""))
}

fn as_table(receipts: &[Value]) -> String {
    let row = |receipt: &Value| {
        let fields = ["date", "merchant", "total", "tax", "currency", "category", "status"];
        let rest = [doubted(receipt), text(receipt, "path")];
        fields.iter().map(|field| cell(receipt, field)).chain(rest).collect()
    };
    let titles = ["DATE", "MERCHANT", "TOTAL", "TAX", "", "CATEGORY", "STATUS", "REVIEW", "FILE"];
    table(&titles, receipts.iter().map(row), "no results")
}

/// The names of the fields that need review.
fn doubted(receipt: &Value) -> String {
    let mut fields: Vec<_> =
        rows(receipt, "needs_review").iter().map(|d| text(d, "field")).collect();
    fields.dedup();
    fields.join(" ")
}

pub(super) async fn csv(context: &Context, filter: &Filter) -> Outcome {
    let remote = context.remote().await?;
    let (receipts, others): (Vec<_>, Vec<_>) = find(&remote, filter)
        .await?
        .into_iter()
        .partition(|receipt| receipt["status"] == "counted");
    if context.out.json() {
        return context.out.show(&json!({"receipts": receipts}), String::new);
    }
    for (group, fate) in [(&others, "left out"), (&receipts, "exported with values to review")] {
        let open = group.iter().filter(|receipt| receipt["review"] == true).count() as u64;
        if open > 0 {
            let files = counted(open, "file");
            context.out.note(&format!("{files} {fate}; see `althing receipts list --review`"));
        }
    }
    unread::note(context, &remote).await?;
    // The mark at the beginning tells a spreadsheet that the text is UTF-8.
    let mut lines = format!("\u{feff}{}\r\n", COLUMNS.join(","));
    lines.extend(receipts.iter().map(line));
    context.out.bytes(lines.as_bytes())
}

fn line(receipt: &Value) -> String {
    let cells = COLUMNS.map(|column| match (column, text(receipt, column)) {
        // A refund begins with a minus, and must stay a number.
        ("total" | "tax", amount) if amount.parse::<f64>().is_ok() => amount,
        ("needs_review", _) => csv::cell(&printable(&doubted(receipt))),
        (_, text) => csv::cell(&printable(&text)),
    });
    cells.join(",") + "\r\n"
}
