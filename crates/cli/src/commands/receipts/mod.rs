//! `althing receipts`: shows the results of the `receipts` extension.
//!
//! Extensions cannot be queried, so these commands read the metadata, sidecars and report that the extension stores.

mod correct;
mod list;
mod samples;
mod show;
mod stored;
mod sums;
mod totals;
mod unread;

use crate::prelude::*;
use althing_operations::{Op, text::decode_base64};
use althing_vdfs::{
    Entry,
    api::{EntryInput, Piece, VDFS_GET_ENTRY},
};
use schemars::JsonSchema;
use serde::Serialize;

const FOLDER: &str = "/receipts/";
/// Metadata namespace for the extension's summaries.
const SUMMARY: &str = "receipts";

/// List, sum and correct the receipts below /receipts
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing extension install receipts
  althing file put bakery.jpg /receipts/
  althing receipts totals --from 2026 --to 2026
  althing receipts list --review
  althing receipts correct bakery.jpg --date 2026-04-03
  althing receipts csv --from 2026-01 --to 2026-03 > quarter.csv")]
pub(crate) enum Command {
    /// List receipts by date
    List(list::Filter),
    /// Print the totals of each month and currency, and the sum of these months
    Totals(totals::Args),
    /// Print the receipts that count, as CSV for a spreadsheet
    Csv(list::Filter),
    /// Print the values of a receipt, each with its source line
    Show(show::Args),
    /// Correct or confirm values of a receipt. A correction is kept when the receipt is read again
    Correct(correct::Args),
    /// Generate sample receipts as PDFs and scans, or as mails
    Samples(samples::Args),
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::List(filter) => list::list(context, &filter).await,
        Command::Totals(args) => totals::run(context, &args).await,
        Command::Csv(filter) => list::csv(context, &filter).await,
        Command::Show(args) => show::run(context, &args).await,
        Command::Correct(args) => correct::run(context, &args).await,
        Command::Samples(args) => samples::run(context, &args).await,
    }
}

/// Looks up a receipt by full path, or by name relative to the receipts folder.
async fn entry(remote: &Remote, file: &str) -> Result<Entry> {
    let name = file.strip_prefix(FOLDER).or(file.strip_prefix(&FOLDER[1..])).unwrap_or(file);
    if name.starts_with('/') {
        return Err(Error::invalid(format!(
            "receipt {file:?}: is not below {FOLDER}; move it there"
        )));
    }
    let input = EntryInput { entry: format!("{FOLDER}{name}") };
    remote.send(VDFS_GET_ENTRY, &input).await.map_err(|mut error| {
        if error.kind == Kind::NotFound {
            let remedy = "`althing receipts list` shows the paths";
            error.message = format!("receipt {:?}: does not exist; {remedy}", input.entry);
        }
        error
    })
}

/// Reads an entire capsule or sidecar in pieces.
async fn read<I: Serialize + JsonSchema>(
    remote: &Remote,
    op: Op<I, Piece>,
    input_at: impl Fn(u64) -> I,
) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut hash = None;
    let mut offset = 0;
    loop {
        let piece = remote.send(op, &input_at(offset)).await?;
        if *hash.get_or_insert_with(|| piece.hash.clone()) != piece.hash {
            return Err(Error::conflict("receipts: changed during the read; try again"));
        }
        bytes.extend(decode_base64("data", &piece.data_base64)?);
        let Some(next) = piece.next else { return Ok(bytes) };
        offset = next;
    }
}

/// Formats a table cell, using a dash for a missing value.
fn cell(value: &Option<String>) -> String {
    value.as_deref().unwrap_or("-").into()
}

fn day(text: &str) -> Result<String, String> {
    let exists = humantime::parse_rfc3339(&format!("{text}T00:00:00Z")).is_ok() && text < "2100";
    let fault = "expected a day from 1970 to 2099, like 2026-03-24";
    exists.then(|| text.into()).ok_or_else(|| fault.into())
}

/// Whether `date` is in or before the period `last`.
fn is_until(date: &str, last: &str) -> bool {
    date <= last || date.starts_with(last)
}

/// Whether `date` is in the range. A missing date matches only an unbounded range.
fn is_within(date: Option<&str>, from: Option<&str>, to: Option<&str>) -> bool {
    from.is_none_or(|from| date.is_some_and(|date| date >= from))
        && to.is_none_or(|to| date.is_some_and(|date| is_until(date, to)))
}

fn check_range(from: Option<&str>, to: Option<&str>) -> Result<()> {
    match from.zip(to) {
        Some((from, to)) if !is_until(from, to) => {
            Err(Error::invalid(format!("--from {from}: is after --to {to}; swap them")))
        }
        _ => Ok(()),
    }
}

fn currency(text: &str) -> Result<String, String> {
    let is_code = text.len() == 3 && text.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_code.then(|| text.to_ascii_uppercase()).ok_or_else(|| "expected a code like EUR".into())
}
