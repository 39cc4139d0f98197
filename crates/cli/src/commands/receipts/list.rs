//! Lists receipts as a table or CSV.

use super::{
    FOLDER, SUMMARY, cell, check_range, currency, day, is_within, show, stored::Summary, unread,
};
use crate::{commands::readings::csv, prelude::*};
use althing_vdfs::{
    api::{SearchInput, VDFS_SEARCH},
    limits::PAGE_ITEMS_MAX,
};
use serde_json::Map;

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
    /// Include mails that are not receipts
    #[arg(long)]
    letters: bool,
}

fn month(text: &str) -> Result<String, String> {
    day(&format!("{text}-01"))
        .map(|_| text.into())
        .map_err(|_| "expected a month like 2026-03".into())
}

fn period(text: &str) -> Result<String, String> {
    let exists = ["", "-01", "-01-01"].iter().any(|rest| day(&format!("{text}{rest}")).is_ok());
    exists.then(|| text.into()).ok_or_else(|| "expected 2026, 2026-03 or 2026-03-24".into())
}

impl Filter {
    /// Returns the equality filters, which are evaluated on the node.
    fn equal_fields(&self) -> Map<String, Value> {
        let texts =
            [("month", &self.month), ("category", &self.category), ("currency", &self.currency)];
        let texts =
            texts.into_iter().filter_map(|(name, text)| Some((name.into(), json!(text.as_ref()?))));
        texts.chain(self.review.then(|| ("review".into(), true.into()))).collect()
    }

    /// Applies the client-side filters.
    fn takes(&self, receipt: &Summary) -> bool {
        let merchant = receipt.merchant.as_deref().unwrap_or_default().to_lowercase();
        (self.letters || receipt.review || receipt.status.as_deref() != Some("letter"))
            && is_within(receipt.date.as_deref(), self.from.as_deref(), self.to.as_deref())
            && self.merchant.as_ref().is_none_or(|part| merchant.contains(&part.to_lowercase()))
    }
}

/// Fetches the summaries that match `filter`, with their paths, sorted by date.
async fn find(remote: &Remote, filter: &Filter) -> Result<Vec<Answer<Summary>>> {
    check_range(filter.from.as_deref(), filter.to.as_deref())?;
    let metadata = [(SUMMARY.into(), filter.equal_fields())].into();
    let limit = Some(PAGE_ITEMS_MAX);
    let mut input = SearchInput { path: FOLDER.into(), metadata, limit, ..SearchInput::default() };
    let mut receipts: Vec<Answer<Summary>> = Vec::new();
    loop {
        let page = remote.send(VDFS_SEARCH, &input).await?;
        let summaries = page.entries.iter().filter_map(Summary::of);
        receipts.extend(summaries.filter(|receipt| filter.takes(receipt)));
        let Some(next) = page.next else { break };
        input.after = Some(next);
    }
    receipts.sort_by(|a, b| a.date.cmp(&b.date));
    Ok(receipts)
}

pub(super) async fn list(context: &Context, filter: &Filter) -> Outcome {
    let remote = context.remote().await?;
    let receipts = find(&remote, filter).await?;
    let layout = if filter.review { with_reasons } else { as_table };
    context.out.show(&json!({"receipts": receipts}), || layout(&receipts))?;
    Ok(unread::note(context, &remote).await?)
}

/// Formats the receipt table, followed by the reasons why values need review.
pub(super) fn with_reasons(receipts: &[Answer<Summary>]) -> String {
    let reasons = receipts.iter().flat_map(|receipt| {
        let doubts = receipt.needs_review.iter();
        doubts.map(move |doubt| vec![receipt.path.clone(), show::question(doubt)])
    });
    format!("{}\n\n{}", as_table(receipts), table(&["FILE", "REASON"], reasons, ""))
}

fn as_table(receipts: &[Answer<Summary>]) -> String {
    let row = |receipt: &Answer<Summary>| {
        let Summary { date, merchant, total, tax, currency, category, status, .. } =
            &receipt.output;
        let cells = [date, merchant, total, tax, currency, category, status].map(cell);
        cells.into_iter().chain([doubted(receipt), receipt.path.clone()]).collect()
    };
    let titles = ["DATE", "MERCHANT", "TOTAL", "TAX", "", "CATEGORY", "STATUS", "REVIEW", "FILE"];
    table(&titles, receipts.iter().map(row), "no results")
}

/// Lists the fields that need review.
fn doubted(receipt: &Summary) -> String {
    let mut fields: Vec<_> =
        receipt.needs_review.iter().map(|doubt| doubt.field.as_str()).collect();
    fields.dedup();
    fields.join(" ")
}

pub(super) async fn csv(context: &Context, filter: &Filter) -> Outcome {
    let remote = context.remote().await?;
    let found = find(&remote, filter).await?.into_iter();
    let (receipts, others): (Vec<_>, Vec<_>) =
        found.partition(|receipt| receipt.status.as_deref() == Some("counted"));
    if context.out.json() {
        return context.out.show(&json!({"receipts": receipts}), String::new);
    }
    for (group, fate) in [(&others, "left out"), (&receipts, "exported with values to review")] {
        let open = group.iter().filter(|receipt| receipt.review).count() as u64;
        if open > 0 {
            let files = counted(open, "file");
            context.out.note(&format!("{files} {fate}; see `althing receipts list --review`"));
        }
    }
    unread::note(context, &remote).await?;
    // Start with a BOM so that spreadsheets detect UTF-8.
    let mut lines = format!("\u{feff}{}\r\n", COLUMNS.join(","));
    lines.extend(receipts.iter().map(|receipt| line(receipt)));
    context.out.bytes(lines.as_bytes())
}

fn line(receipt: &Summary) -> String {
    let quoted = |text: &str| csv::cell(&printable(text));
    let text = |value: &Option<String>| quoted(value.as_deref().unwrap_or_default());
    // Don't escape negative amounts (refunds) as formulas. They must remain numbers.
    let amount = |value: &Option<String>| match value {
        Some(amount) if amount.parse::<f64>().is_ok() => amount.clone(),
        other => text(other),
    };
    let cells: [String; COLUMNS.len()] = [
        text(&receipt.date),
        text(&receipt.merchant),
        text(&receipt.category),
        amount(&receipt.total),
        amount(&receipt.tax),
        text(&receipt.currency),
        text(&receipt.status),
        quoted(&doubted(receipt)),
        quoted(&receipt.path),
    ];
    cells.join(",") + "\r\n"
}
