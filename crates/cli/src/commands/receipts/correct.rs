//! Writes a user's correction, and waits until the extension has applied it.

use super::{currency, day, entry, list, stored::Summary};
use crate::prelude::*;
use althing_vdfs::api::{UpdateInput, VDFS_UPDATE_METADATA};
use serde_json::Map;
use std::time::{Duration, Instant};

/// Metadata namespace for corrections.
const CORRECTION: &str = "receipts_correction";
const NAME_CHARS_MAX: usize = 120;
/// How long to wait for the correction to be applied. May be exceeded if the extension has a backlog of scans.
const PATIENCE: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(50);

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The path of the receipt, or its name below /receipts
    file: String,
    /// The name of the seller
    #[arg(long, value_name = "NAME", value_parser = name)]
    merchant: Option<String>,
    /// The day of the purchase, like 2026-03-24
    #[arg(long, value_parser = day)]
    date: Option<String>,
    /// The total, like 1234.50. A refund is negative
    #[arg(long, value_name = "AMOUNT", value_parser = amount, allow_hyphen_values = true)]
    total: Option<String>,
    /// The tax in the total
    #[arg(long, value_name = "AMOUNT", value_parser = amount, allow_hyphen_values = true)]
    tax: Option<String>,
    /// The currency, like EUR
    #[arg(long, value_name = "CODE", value_parser = currency)]
    currency: Option<String>,
    /// Any category name
    #[arg(long, value_name = "NAME", value_parser = name)]
    category: Option<String>,
    /// Accept the likelier reading of each value that needs review
    #[arg(long)]
    confirm: bool,
    /// Count the receipt even though another file looks like the same purchase
    #[arg(long)]
    no_duplicate: bool,
    /// Leave the file out of the totals, for example because it is not a receipt
    #[arg(long)]
    ignore: bool,
    /// Drop all earlier corrections of the receipt
    #[arg(long)]
    undo: bool,
}

fn name(text: &str) -> Result<String, String> {
    let fits = (1..=NAME_CHARS_MAX).contains(&text.trim().chars().count());
    fits.then(|| text.trim().into())
        .ok_or_else(|| format!("must be 1 to {NAME_CHARS_MAX} characters long"))
}

/// Parses an amount like `12.50` or `12,50`. Rejects `1.234` and `1,234` as ambiguous.
fn amount(text: &str) -> Result<String, String> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    let (whole, part) = digits.split_once(['.', ',']).unwrap_or((digits, "0"));
    let are_digits = whole.bytes().chain(part.bytes()).all(|byte| byte.is_ascii_digit());
    match (are_digits, whole.len(), part.as_bytes()) {
        (true, 1..=12, [_] | [_, _] | [_, _, _, b'0']) => Ok(text.replace(',', ".")),
        (true, 1..=12, [_, _, _]) => {
            Err(format!("is ambiguous; write {whole}{part} or {whole}.{part}0"))
        }
        _ => {
            Err("expected an amount like 1234.50, without a currency or thousands separators"
                .into())
        }
    }
}

impl Args {
    /// Builds the correction's fields from the flags and the receipt's current `summary`.
    fn fields(&self, summary: &Summary) -> Map<String, Value> {
        let is_confirmed = |name: &str| {
            self.confirm && summary.needs_review.iter().any(|doubt| doubt.field == name)
        };
        let typed = [
            ("merchant", &self.merchant, &summary.merchant),
            ("date", &self.date, &summary.date),
            ("total", &self.total, &summary.total),
            ("tax", &self.tax, &summary.tax),
            ("currency", &self.currency, &summary.currency),
            ("category", &self.category, &summary.category),
        ];
        let mut fields = Map::new();
        for (name, typed, read) in typed {
            let read = read.as_deref().filter(|_| is_confirmed(name) || is_confirmed("file"));
            fields.extend(typed.as_deref().or(read).map(|value| (name.into(), value.into())));
        }
        if self.no_duplicate || is_confirmed("duplicate") {
            fields.insert("duplicate".into(), (!self.no_duplicate).into());
        }
        if self.ignore {
            fields.insert("ignore".into(), true.into());
        }
        fields
    }
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let before = entry(&remote, &args.file).await?;
    let path = &before.path;
    let summary = Summary::of(&before).map(|summary| summary.output).unwrap_or_default();
    let mut fields = args.fields(&summary);
    if !fields.is_empty() || (args.confirm && before.metadata.contains_key(CORRECTION)) {
        fields.insert("content".into(), before.hash.as_str().into());
    } else if !args.undo {
        let remedy = "give a value, like --total 12.50";
        return Err(Error::invalid(format!("receipt {path:?}: nothing to change; {remedy}")).into());
    }
    let input = UpdateInput {
        entry: path.clone(),
        namespace: CORRECTION.into(),
        fields,
        replace: args.undo,
        if_revision: Some(before.revision),
    };
    remote.send(VDFS_UPDATE_METADATA, &input).await?;
    let begun = Instant::now();
    while begun.elapsed() < PATIENCE {
        let mut now = entry(&remote, path).await?;
        let correction = Some(now.metadata.remove(CORRECTION).unwrap_or_default());
        if let Some(summary) = Summary::of(&now).filter(|summary| summary.correction == correction)
        {
            let receipts = std::slice::from_ref(&summary);
            return context.out.show(&summary, || list::with_reasons(receipts));
        }
        tokio::time::sleep(PAUSE).await;
    }
    context.out.show(&json!({"path": path, "pending": true}), || {
        "The correction is stored. The extension has not processed it yet.".into()
    })
}
