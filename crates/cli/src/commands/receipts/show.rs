//! One receipt, from its sidecars.

use super::{SUMMARY, cell, entry, read, unread};
use crate::{
    commands::{rows, shown, text},
    context::Context,
    exit::Outcome,
    output::{fields, printable, table},
};
use althing_protocol::Error;
use serde_json::{Value, json};

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The path of the receipt, or its name below /receipts
    file: String,
    /// Print the text that OCR has read
    #[arg(long)]
    text: bool,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let entry = entry(&remote, &args.file).await?;
    if entry["metadata"][SUMMARY]["content"] != entry["hash"] {
        let remedy = unread::reason(&remote).await;
        let message = format!("receipt {}: is not read yet; {remedy}", entry["path"]);
        return Err(Error::not_found(message).into());
    }
    let name = if args.text { "ocr.txt" } else { "receipt.json" };
    let input = json!({"entry": entry["path"], "name": name, "writer": "extension:receipts"});
    let bytes = read(&remote, "query:vdfs.read_sidecar.v1", input).await?;
    if args.text {
        let text = String::from_utf8_lossy(&bytes);
        let lines = || text.lines().map(printable).collect::<Vec<_>>().join("\n");
        return context.out.show(&json!({"text": text}), lines);
    }
    let receipt = althing_protocol::json::read(name, &bytes)?;
    context.out.show(&receipt, || format!("{}\n\n{}", values(&receipt), verdict(&receipt)))
}

fn values(receipt: &Value) -> String {
    let row = |name: &str, value: String, of: &Value| {
        vec![name.into(), value, text(&of["source"], "line"), text(&of["source"], "text")]
    };
    let names = ["merchant", "date", "total", "tax", "currency", "category"];
    let values = names.map(|name| row(name, cell(&receipt[name], "value"), &receipt[name]));
    let items = rows(receipt, "items")
        .iter()
        .map(|item| row("item", format!("{} {}", text(item, "amount"), text(item, "name")), item));
    table(&["FIELD", "VALUE", "LINE", "SOURCE"], values.into_iter().chain(items), "")
}

fn verdict(receipt: &Value) -> String {
    let mut lines = vec![("status", text(receipt, "status"))];
    lines.extend(receipt["same_as"].as_str().map(|path| ("same as", path.to_owned())));
    lines.extend(rows(receipt, "needs_review").iter().map(|doubt| ("review", question(doubt))));
    fields(&lines)
}

/// A doubt in one line: field, reason and candidates.
pub(super) fn question(doubt: &Value) -> String {
    let mut line = format!("{}: {}", text(doubt, "field"), text(doubt, "reason"));
    let candidates: Vec<_> = rows(doubt, "candidates").iter().map(shown).collect();
    if !candidates.is_empty() {
        line += &format!(" ({})", candidates.join(" or "));
    }
    line
}
