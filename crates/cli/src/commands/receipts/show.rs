//! Displays a single receipt from its sidecars.

use super::{
    cell, entry, read,
    stored::{self, Doubt, Receipt, Source},
    unread,
};
use crate::prelude::*;
use althing_vdfs::api::{SidecarReadInput, VDFS_READ_SIDECAR};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The path of the receipt, or its name below /receipts
    file: String,
    /// Print the text that the values come from
    #[arg(long)]
    text: bool,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let entry = entry(&remote, &args.file).await?;
    if !stored::is_read(&entry) {
        let remedy = unread::reason(&remote).await;
        let message = format!("receipt {}: has not been read yet; {remedy}", json!(entry.path));
        return Err(Error::not_found(message).into());
    }
    let name = if args.text { "ocr.txt" } else { "receipt.json" };
    let input = |offset| SidecarReadInput {
        entry: entry.path.clone(),
        name: name.into(),
        writer: Some("extension:receipts".into()),
        offset,
        length: None,
    };
    let bytes = read(&remote, VDFS_READ_SIDECAR, input).await?;
    if args.text {
        let text = String::from_utf8_lossy(&bytes);
        let lines = || text.lines().map(printable).collect::<Vec<_>>().join("\n");
        return context.out.show(&json!({"text": text}), lines);
    }
    let receipt: Answer<Receipt> = stored::parse(name, &bytes)?;
    context.out.show(&receipt, || format!("{}\n\n{}", values(&receipt), verdict(&receipt)))
}

fn values(receipt: &Receipt) -> String {
    let row = |name: &str, value: String, source: &Source| {
        vec![name.into(), value, or_blank(source.line), source.text.clone()]
    };
    let named = [
        ("merchant", &receipt.merchant),
        ("date", &receipt.date),
        ("total", &receipt.total),
        ("tax", &receipt.tax),
        ("currency", &receipt.currency),
        ("category", &receipt.category),
    ];
    let values = named.map(|(name, field)| match field {
        Some(field) => row(name, field.value.clone(), &field.source),
        None => row(name, cell(&None), &Source::default()),
    });
    let items = receipt.items.iter();
    let items = items.map(|it| row("item", format!("{} {}", it.amount, it.name), &it.source));
    table(&["FIELD", "VALUE", "LINE", "SOURCE"], values.into_iter().chain(items), "")
}

fn verdict(receipt: &Receipt) -> String {
    let mut lines = vec![("status", receipt.status.clone())];
    lines.extend(receipt.same_as.as_deref().map(|path| ("same as", path.to_owned())));
    lines.extend(receipt.attachment.clone().map(|name| ("attachment", name)));
    if let Some(advice) = &receipt.model {
        if !advice.model.is_empty() {
            lines.push(("model", format!("{} at {}", advice.model, advice.provider)));
        }
        lines.extend(advice.refused.iter().map(|doubt| ("not taken", question(doubt))));
    }
    lines.extend(receipt.needs_review.iter().map(|doubt| ("review", question(doubt))));
    fields(&lines)
}

/// Formats a review item as one line: field, reason and candidate values.
pub(super) fn question(doubt: &Doubt) -> String {
    let mut line = format!("{}: {}", doubt.field, doubt.reason);
    if !doubt.candidates.is_empty() {
        line += &format!(" ({})", doubt.candidates.join(" or "));
    }
    line
}
