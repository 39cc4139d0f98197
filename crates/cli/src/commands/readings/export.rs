//! `althing readings export`: paginated export of series history.

use super::{csv, read};
use crate::{prelude::*, values};
use althing_node::outputs::readings::HistoryOutput;
use althing_readings::api::{HistoryInput, READINGS_HISTORY};
use std::time::{Duration, SystemTime};

/// Values per response.
const PAGE_VALUES: u64 = 5_000;

/// Print the history of series, value by value
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The series, as `list` shows them
    #[arg(value_name = "NODE/PLUGIN/NAME", required = true)]
    series: Vec<String>,
    /// Print CSV for a spreadsheet
    #[arg(long)]
    csv: bool,
    /// Start time in UTC, like 2026-09-21T14:00:00Z or 2026-09-21, or how long ago, like 7d
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = moment)]
    from: u64,
    /// End time, same format, exclusive: for all of 2026-09-21, write 2026-09-22
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = moment)]
    to: u64,
    /// Print one value per interval, like 10m, with the minimum and the maximum
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    every: Option<Duration>,
}

/// Parses an absolute or relative time into microseconds since the Unix epoch.
fn moment(text: &str) -> std::result::Result<u64, String> {
    let time = match humantime::parse_duration(text) {
        Ok(ago) => SystemTime::now().checked_sub(ago),
        Err(_) => [text, &format!("{text}T00:00:00Z")]
            .into_iter()
            .find_map(|time| humantime::parse_rfc3339_weak(time).ok()),
    };
    let us = time.and_then(values::time_us);
    us.ok_or_else(|| "expected a time like 2026-09-21T14:00:00Z, or how long ago, like 7d".into())
}

pub(super) async fn run(remote: &Remote, args: Args) -> Outcome {
    let is_csv = args.csv && !remote.out.json();
    if is_csv {
        remote.out.bytes(csv::HEAD.as_bytes())?;
    }
    // Leave room for one extra value: the first step may begin before the start time.
    let span_us =
        args.every.map(|every| (every.as_micros() as u64).saturating_mul(PAGE_VALUES - 1));
    for series in &args.series {
        let mut is_empty = true;
        let mut from_us = args.from;
        while from_us < args.to {
            let to_us = span_us.map_or(args.to, |span_us| from_us.saturating_add(span_us));
            let input = HistoryInput {
                series: series.clone(),
                from_us: Some(from_us),
                to_us: Some(to_us),
                points: Some(PAGE_VALUES),
                paged: args.every.is_none(),
            };
            let page = remote.send(READINGS_HISTORY, &input).await?;
            is_empty &= page.times_us.is_empty();
            print(remote.out, &page, args.to, is_csv)?;
            from_us = page.next_us.unwrap_or(to_us);
        }
        if is_empty {
            check_series(remote, &args, series).await?;
        }
    }
    Ok(())
}

/// Distinguishes a series with no values in this range from one that never existed.
async fn check_series(remote: &Remote, args: &Args, series: &str) -> Outcome {
    let known = read(remote, None).await?;
    if let Some(reading) = known.readings.iter().find(|reading| reading.series == series) {
        let [from, to, newest] = [args.from, args.to, reading.time_us].map(output::time);
        remote.out.note(&format!(
            "{series} has no values between --from {from} and --to {to}; its newest is from {newest}"
        ));
        return Ok(());
    }
    let text =
        format!("series {series:?}: has no readings; `althing readings list` shows all series");
    Err(Error::not_found(text).into())
}

/// Prints the values of a page before `until_us`.
fn print(out: Output, page: &HistoryOutput, until_us: u64, is_csv: bool) -> Result<(), Stop> {
    let series = &page.series;
    let unit = &page.unit;
    for gap in page.gaps.iter().filter(|gap| gap.from_us < until_us) {
        let [from, to] = [gap.from_us, gap.to_us].map(output::time);
        out.note(&format!("{series} may lack values from {from} to {to}: no node was listening"));
    }
    let mut lines = String::new();
    for (at, &time_us) in page.times_us.iter().enumerate() {
        let of = |column: &[Option<f64>]| column.get(at).copied().flatten();
        // A gap has no value to print.
        let (Some(mean), Some(min), Some(max)) = (of(&page.mean), of(&page.min), of(&page.max))
        else {
            continue;
        };
        if time_us >= until_us {
            break;
        }
        if is_csv {
            lines.push_str(&csv::line(time_us, series, [mean, min, max], unit));
            continue;
        }
        let item = json!({
            "series": series, "time_us": time_us, "mean": mean, "min": min, "max": max, "unit": unit,
        });
        out.item(&item, || {
            let range = if min == max { String::new() } else { format!("  ({min} to {max})") };
            let unit = output::printable(unit);
            format!("{}  {series}  {mean} {unit}{range}", output::time(time_us))
        })?;
    }
    if lines.is_empty() { Ok(()) } else { out.bytes(lines.as_bytes()) }
}
