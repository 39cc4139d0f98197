//! The totals by month and currency, from the extension's report.

use super::{cell, read};
use crate::{
    commands::{number, rows, text},
    context::Context,
    exit::Outcome,
    output::{counted, table},
};
use althing_protocol::{Error, Kind};
use serde_json::{Value, json};

const REPORT: &str = "/reports/receipts/totals.json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Print a row for each category
    #[arg(long)]
    categories: bool,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let report = read(&remote, "query:capsule.read.v1", json!({"path": REPORT})).await;
    let report = report.map_err(|error| match error.kind {
        Kind::NotFound => Error::not_found(
            "totals: the extension has written none; `althing extension install receipts` installs \
             it, and `althing extension list` shows its state",
        ),
        _ => error,
    })?;
    let report = althing_protocol::json::read(REPORT, &report)?;
    let months = rows(&report, "months");
    context
        .out
        .show(&report, || if args.categories { by_category(months) } else { by_month(months) })?;
    if let Some(reason) = report["waiting"].as_str() {
        context.out.note(&format!("some files are not read yet: {reason}"));
    }
    if let open @ 1.. = number(&report, "needs_review") {
        let files = counted(open, "file");
        context.out.note(&format!("{files} to review; see `althing receipts list --review`"));
    }
    Ok(())
}

fn by_month(months: &[Value]) -> String {
    let fields = ["month", "currency", "total", "tax", "receipts", "needs_review"];
    let rows = months.iter().map(|month| fields.map(|field| cell(month, field)).into());
    table(&["MONTH", "CURRENCY", "TOTAL", "TAX", "RECEIPTS", "TO REVIEW"], rows, "no receipts")
}

fn by_category(months: &[Value]) -> String {
    let rows = months.iter().flat_map(|month| {
        let totals = &month["categories"];
        totals.as_object().into_iter().flatten().map(|(name, _)| {
            vec![cell(month, "month"), cell(month, "currency"), name.clone(), text(totals, name)]
        })
    });
    table(&["MONTH", "CURRENCY", "CATEGORY", "TOTAL"], rows, "no receipts")
}
