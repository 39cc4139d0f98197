//! The totals by month and currency, from the extension's report.

use super::{
    cell, check_range, day, is_within, read,
    stored::{self, Month, Report},
    sums, unread,
};
use crate::prelude::*;
use althing_capsules::api::{CAPSULE_READ, ReadInput};

const REPORT: &str = "/reports/receipts/totals.json";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The first year or month, like 2026 or 2026-03
    #[arg(long, value_name = "MONTH", value_parser = period)]
    from: Option<String>,
    /// The last year or month
    #[arg(long, value_name = "MONTH", value_parser = period)]
    to: Option<String>,
    /// Print a row for each category
    #[arg(long)]
    categories: bool,
}

fn period(text: &str) -> Result<String, String> {
    let exists = ["-01", "-01-01"].iter().any(|rest| day(&format!("{text}{rest}")).is_ok());
    exists
        .then(|| text.into())
        .ok_or_else(|| "expected a year or month, like 2026 or 2026-03".into())
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let from = args.from.as_deref();
    let to = args.to.as_deref();
    check_range(from, to)?;
    let remote = context.remote().await?;
    let input = |offset| ReadInput { path: REPORT.into(), offset, length: None };
    let Some(report) = none_if(&[Kind::NotFound], read(&remote, CAPSULE_READ, input).await)? else {
        let reason = unread::reason(&remote).await;
        return Err(Error::not_found(format!("totals: have not been written yet; {reason}")).into());
    };
    let mut report: Report = stored::parse(REPORT, &report)?;
    report.months.retain(|month| is_within(month.month.as_deref(), from, to));
    let mut months: Vec<_> = report.months.iter().map(|month| &month.output).collect();
    let sums = sums::by_currency(&months)?;
    let receipts = sums.iter().map(|sum| sum.receipts).fold(0, u64::saturating_add);
    let output = json!({
        "receipts": receipts, "needs_review": report.needs_review, "waiting": report.waiting,
        "months": report.months, "sums": sums,
    });
    months.extend(&sums);
    let layout = if args.categories { by_category } else { by_month };
    context.out.show(&output, || layout(&months))?;
    unread::note(context, &remote).await?;
    if let Some(reason) = &report.waiting {
        context.out.note(&format!("some files have not been read yet: {reason}"));
    }
    if let open @ 1.. = report.needs_review {
        let files = counted(open, "file");
        context.out.note(&format!("{files} to review; see `althing receipts list --review`"));
    }
    Ok(())
}

fn by_month(months: &[&Month]) -> String {
    let rows = months.iter().map(|month| {
        let texts = [&month.month, &month.currency, &month.total, &month.tax].map(cell);
        let counts = [month.receipts, month.needs_review].map(|count| count.to_string());
        texts.into_iter().chain(counts).collect()
    });
    table(&["MONTH", "CURRENCY", "TOTAL", "TAX", "RECEIPTS", "TO REVIEW"], rows, "no receipts")
}

fn by_category(months: &[&Month]) -> String {
    let rows = months.iter().flat_map(|month| {
        month.categories.iter().map(|(name, total)| {
            vec![cell(&month.month), cell(&month.currency), name.clone(), total.clone()]
        })
    });
    table(&["MONTH", "CURRENCY", "CATEGORY", "TOTAL"], rows, "no receipts")
}
