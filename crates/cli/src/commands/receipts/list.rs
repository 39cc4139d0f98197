//! The query: receipts as a table and as CSV.

use super::{FOLDER, SUMMARY, cell, currency, day};
use crate::{
    commands::{readings::csv, rows, text},
    context::Context,
    exit::Outcome,
    output::{counted, printable, table},
};
use althing_protocol::{Error, Result};
use althing_vdfs::{EntryPage, limits::PAGE_ITEMS_MAX};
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

/// Whether `date` lies in the period `last` or before it.
fn is_until(date: &str, last: &str) -> bool {
    date <= last || date.starts_with(last)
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
        self.from.as_deref().is_none_or(|from| date.is_some_and(|date| date >= from))
            && self.to.as_ref().is_none_or(|to| date.is_some_and(|date| is_until(date, to)))
            && self.merchant.as_ref().is_none_or(|part| merchant.contains(&part.to_lowercase()))
    }
}

/// The summaries that meet the filter, each with its `path`, by date.
async fn find(context: &Context, filter: &Filter) -> Result<Vec<Value>> {
    if let (Some(from), Some(to)) = (&filter.from, &filter.to)
        && !is_until(from, to)
    {
        return Err(Error::invalid(format!("--from {from}: is after --to {to}; swap them")));
    }
    let remote = context.remote().await?;
    let metadata = json!({SUMMARY: filter.equal_fields()});
    let mut input = json!({"path": FOLDER, "metadata": metadata, "limit": PAGE_ITEMS_MAX});
    let mut receipts = Vec::new();
    loop {
        let page: EntryPage = remote.ask("query:vdfs.search.v1", input.clone()).await?;
        let summaries = page.entries.into_iter().filter_map(|mut entry| {
            let mut summary = entry.metadata.remove(SUMMARY)?;
            summary.insert("path".into(), entry.path.into());
            Some(Value::Object(summary))
        });
        receipts.extend(summaries.filter(|receipt| filter.takes(receipt)));
        let Some(next) = page.next else { break };
        input["after"] = next.into();
    }
    receipts.sort_by_cached_key(|receipt| text(receipt, "date"));
    Ok(receipts)
}

pub(super) async fn list(context: &Context, filter: &Filter) -> Outcome {
    let output = json!({"receipts": find(context, filter).await?});
    context.out.show(&output, || as_table(rows(&output, "receipts")))
}

pub(super) fn as_table(receipts: &[Value]) -> String {
    let row = |receipt: &Value| {
        let fields = ["date", "merchant", "total", "currency", "category", "status"];
        let rest = [doubted(receipt), text(receipt, "path")];
        fields.iter().map(|field| cell(receipt, field)).chain(rest).collect()
    };
    let titles = ["DATE", "MERCHANT", "TOTAL", "", "CATEGORY", "STATUS", "REVIEW", "FILE"];
    table(&titles, receipts.iter().map(row), "no receipts")
}

/// The names of the fields that need review.
fn doubted(receipt: &Value) -> String {
    let mut fields: Vec<_> =
        rows(receipt, "needs_review").iter().map(|d| text(d, "field")).collect();
    fields.dedup();
    fields.join(" ")
}

pub(super) async fn csv(context: &Context, filter: &Filter) -> Outcome {
    let (receipts, others): (Vec<_>, Vec<_>) = find(context, filter)
        .await?
        .into_iter()
        .partition(|receipt| receipt["status"] == "counted");
    if context.out.json() {
        return context.out.show(&json!({"receipts": receipts}), String::new);
    }
    let open = others.iter().filter(|receipt| receipt["review"] == true).count() as u64;
    if open > 0 {
        let files = counted(open, "file");
        context.out.note(&format!("{files} left out; see `althing receipts list --review`"));
    }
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
