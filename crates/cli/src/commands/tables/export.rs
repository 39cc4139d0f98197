//! `althing program export`.

use super::{TableName, csv_rows};
use crate::prelude::*;
use althing_node::api::realm::{PROGRAM_ROWS, TableRowsInput};
use althing_protocol::limits::SCAN_PAIRS_MAX;

/// Print the rows of a contract's table, as CSV or JSON Lines
#[derive(Debug, clap::Args)]
#[command(after_help = "\
This bypasses the contract's own checks, so it needs sys/program_keys and sys/log_read. The contract
keeps running, and each page of rows is read at its own moment. In CSV, a missing text and an empty
one look alike.

Examples:
  althing program export rules bookings > bookings.csv
  althing program export rules bookings --json > bookings.jsonl")]
pub(crate) struct Args {
    #[command(flatten)]
    name: TableName,
}

pub(crate) async fn run(context: &Context, Args { name }: Args) -> Outcome {
    let remote = context.remote().await?;
    let stored = name.find(&remote).await?;
    let (table, is_csv) = (&stored.declaration, !context.out.json());
    let bar = remote.out.bar("exporting {bar:30} {human_pos} of {human_len} rows");
    bar.set_length(stored.rows);
    let limit = Some(SCAN_PAIRS_MAX);
    let mut input = TableRowsInput { program: name.program, table: name.table, after: None, limit };
    // Spreadsheets detect UTF-8 by the byte order mark.
    let mut text =
        if is_csv { format!("\u{feff}{}", csv_rows::header(table)) } else { String::new() };
    loop {
        let page = remote.send(PROGRAM_ROWS, &input).await?;
        for row in &page.rows {
            text += &if is_csv { csv_rows::line(row, table) } else { format!("{row}\n") };
        }
        bar.suspend(|| context.out.bytes(std::mem::take(&mut text).as_bytes()))?;
        bar.inc(page.rows.len() as u64);
        input.after = page.next;
        if input.after.is_none() {
            return Ok(());
        }
    }
}
