//! `althing readings`: what sensors measure, now and before.

use super::{number, rows, text};
use crate::{
    context::{Context, Remote},
    exit::{Outcome, Stop},
    output::{self, table},
    values,
};
use althing_protocol::{Error, Result};
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

pub(super) mod csv;

/// How often `watch` asks.
const WATCH_PAUSE: Duration = Duration::from_secs(1);
/// Values of one answer.
const PAGE_VALUES: u64 = 5_000;
/// So much of the history is asked for at once, if all values are wanted.
const PAGE_US: u64 = 3_600_000_000;

/// Read the measurements of sensors, and their history
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing readings list kitchen
  althing readings get kitchen/bme680/temperature
  althing readings watch
  althing readings export --csv kitchen/bme680/temperature --from 7d > kitchen.csv
  althing readings keep --raw 14 --minutes forever")]
pub(crate) enum Command {
    List(List),
    Get(Get),
    Watch(Watch),
    Export(Export),
    Keep(Keep),
}

/// List the newest reading of each series
#[derive(Debug, clap::Args)]
pub(crate) struct List {
    /// Only readings of this NODE or NODE/PLUGIN
    prefix: Option<String>,
}

/// Print each new reading, until Ctrl-C
#[derive(Debug, clap::Args)]
pub(crate) struct Watch {
    /// Only readings of this NODE or NODE/PLUGIN
    prefix: Option<String>,
}

/// Print the newest reading of a series
#[derive(Debug, clap::Args)]
pub(crate) struct Get {
    /// The series, as `list` shows it
    #[arg(value_name = "NODE/PLUGIN/NAME")]
    series: String,
}

/// Print the history of series, value by value
#[derive(Debug, clap::Args)]
pub(crate) struct Export {
    /// The series, as `list` shows them
    #[arg(value_name = "NODE/PLUGIN/NAME", required = true)]
    series: Vec<String>,
    /// Print CSV for a spreadsheet
    #[arg(long)]
    csv: bool,
    /// The beginning: a time like 2026-09-21T14:00:00Z, or so long ago, like 7d
    #[arg(long, value_name = "TIME", default_value = "1d", value_parser = moment)]
    from: u64,
    /// The end, likewise
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = moment)]
    to: u64,
    /// Print one value for so much time, like 10m, with the least and the greatest
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    every: Option<Duration>,
}

/// Show for how many days the history is kept, or change it
#[derive(Debug, clap::Args)]
pub(crate) struct Keep {
    /// Days to keep measured values, or forever
    #[arg(long, value_name = "DAYS", value_parser = days)]
    raw: Option<Days>,
    /// Days to keep the mean, least and greatest value of each minute, or forever
    #[arg(long, value_name = "DAYS", value_parser = days)]
    minutes: Option<Days>,
    /// Days to keep those of each hour, or forever
    #[arg(long, value_name = "DAYS", value_parser = days)]
    hours: Option<Days>,
}

/// A number of days; none is for ever.
#[derive(Clone, Copy, Debug)]
struct Days(Option<u32>);

fn days(text: &str) -> std::result::Result<Days, String> {
    match text {
        "forever" => Ok(Days(None)),
        _ => {
            let days = text.strip_suffix('d').unwrap_or(text).parse();
            days.map(|days| Days(Some(days))).map_err(|_| "wants days like 30, or forever".into())
        }
    }
}

/// A time, or how long ago it was, in microseconds since the Unix epoch.
fn moment(text: &str) -> std::result::Result<u64, String> {
    let time = match humantime::parse_duration(text) {
        Ok(ago) => SystemTime::now().checked_sub(ago),
        Err(_) => humantime::parse_rfc3339_weak(text).ok(),
    };
    let since = time.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let us = since.and_then(|since| u64::try_from(since.as_micros()).ok());
    us.ok_or_else(|| "wants a time like 2026-09-21T14:00:00Z, or how long ago, like 7d".into())
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    match command {
        Command::List(args) => list(context, &remote, args).await,
        Command::Get(args) => get(context, &remote, args).await,
        Command::Watch(args) => watch(context, &remote, args).await,
        Command::Export(args) => export(context, &remote, args).await,
        Command::Keep(args) => keep(context, &remote, args).await,
    }
}

async fn read(remote: &Remote, prefix: Option<&str>) -> Result<Value> {
    remote.call("query:readings.list.v1", json!({ "prefix": prefix })).await
}

async fn list(context: &Context, remote: &Remote, args: List) -> Outcome {
    let output = read(remote, args.prefix.as_deref()).await?;
    context.out.show(&output, || {
        let row = |reading: &Value| {
            let time = output::time(number(reading, "time_us"));
            vec![text(reading, "series"), value(reading), time, notes(reading)]
        };
        let readings = rows(&output, "readings").iter().map(row);
        table(&["SERIES", "VALUE", "TIME", ""], readings, "no readings")
    })
}

async fn get(context: &Context, remote: &Remote, args: Get) -> Outcome {
    let output = read(remote, Some(&args.series)).await?;
    let found = rows(&output, "readings").iter().find(|reading| reading["series"] == args.series);
    let reading = found.ok_or_else(|| {
        Error::not_found(format!(
            "series {}: has no reading; `althing readings list` shows all series",
            output::printable(&args.series)
        ))
    })?;
    context.out.show(reading, || line(reading))
}

async fn watch(context: &Context, remote: &Remote, args: Watch) -> Outcome {
    let mut seen: BTreeMap<String, (u64, bool)> = BTreeMap::new();
    loop {
        let output = read(remote, args.prefix.as_deref()).await?;
        for reading in rows(&output, "readings") {
            let state = (number(reading, "time_us"), reading["stale"] == true);
            let series = text(reading, "series");
            if seen.insert(series.clone(), state) != Some(state) {
                context.out.item(reading, || format!("{series}  {}", line(reading)))?;
            }
        }
        tokio::time::sleep(WATCH_PAUSE).await;
    }
}

/// Value, time and notes of a reading on one line.
fn line(reading: &Value) -> String {
    let time = output::time(number(reading, "time_us"));
    format!("{}  {time}  {}", value(reading), output::printable(&notes(reading))).trim_end().into()
}

fn value(reading: &Value) -> String {
    match reading["value"].as_f64() {
        Some(value) => {
            format!("{value} {}", output::printable(&text(reading, "unit"))).trim().into()
        }
        None => "-".into(),
    }
}

/// What a person has to know beside the value.
fn notes(reading: &Value) -> String {
    let is = |field: &str| reading[field] == true;
    let quality = text(reading, "quality");
    let quality = match text(reading, "reason") {
        _ if quality == "good" => None,
        reason if reason.is_empty() => Some(quality),
        reason => Some(format!("{quality}: {reason}")),
    };
    let stale = is("stale").then(|| "stale".to_owned());
    let simulated = is("simulated").then(|| "simulated".to_owned());
    [stale, quality, simulated].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

async fn export(context: &Context, remote: &Remote, args: Export) -> Outcome {
    let is_csv = args.csv && !context.out.json();
    if is_csv {
        context.out.bytes(csv::HEAD.as_bytes())?;
    }
    // One value less than there is room for: the first step may begin before the time.
    let every_us = args.every.map(|every| every.as_micros() as u64);
    let page_us = every_us.map_or(PAGE_US, |every| every.saturating_mul(PAGE_VALUES - 1));
    for series in &args.series {
        let mut is_empty = true;
        let mut from_us = args.from;
        while from_us < args.to {
            let to_us = from_us.saturating_add(page_us);
            let page = json!({
                "series": series, "from_us": from_us, "to_us": to_us, "points": PAGE_VALUES,
            });
            let page = remote.call("query:readings.history.v1", page).await?;
            is_empty &= rows(&page, "times_us").is_empty();
            print(context, &page, args.to, is_csv)?;
            from_us = to_us;
        }
        if is_empty {
            check_series(remote, series).await?;
        }
    }
    Ok(())
}

/// Tells a series without values in this time from one that there never was.
async fn check_series(remote: &Remote, series: &str) -> Outcome {
    let known = read(remote, None).await?;
    if rows(&known, "readings").iter().any(|reading| text(reading, "series") == series) {
        return Ok(());
    }
    let text =
        format!("series {series:?}: has no readings; `althing readings list` shows all series");
    Err(Error::not_found(text).into())
}

/// Prints the values of a page before `until_us`.
fn print(context: &Context, page: &Value, until_us: u64, is_csv: bool) -> Result<(), Stop> {
    let (series, unit) = (text(page, "series"), text(page, "unit"));
    let mut lines = String::new();
    for (at, time) in rows(page, "times_us").iter().enumerate() {
        let of = |field: &str| rows(page, field).get(at).and_then(Value::as_f64);
        let time_us = time.as_u64().unwrap_or_default();
        // A gap has no value to print.
        let (Some(mean), Some(min), Some(max)) = (of("mean"), of("min"), of("max")) else {
            continue;
        };
        if time_us >= until_us {
            break;
        }
        if is_csv {
            lines.push_str(&csv::line(time_us, &series, [mean, min, max], &unit));
            continue;
        }
        let item = json!({
            "series": series, "time_us": time_us, "mean": mean, "min": min, "max": max, "unit": unit,
        });
        context.out.item(&item, || {
            let range = if min == max { String::new() } else { format!("  ({min} to {max})") };
            let unit = output::printable(&unit);
            format!("{}  {series}  {mean} {unit}{range}", output::time(time_us))
        })?;
    }
    if lines.is_empty() { Ok(()) } else { context.out.bytes(lines.as_bytes()) }
}

async fn keep(context: &Context, remote: &Remote, args: Keep) -> Outcome {
    let mut keep = remote.call("query:readings.keep.v1", json!({})).await?;
    let wanted = [("raw_days", args.raw), ("minute_days", args.minutes), ("hour_days", args.hours)];
    let changes = wanted.iter().filter_map(|(name, days)| Some((name, (*days)?.0)));
    let mut is_changed = false;
    for (name, days) in changes {
        keep[name] = json!(days);
        is_changed = true;
    }
    if is_changed {
        remote.call("action:readings.keep.v1", keep.clone()).await?;
    }
    context.out.show(&keep, || {
        let days = |field: &str| match keep[field].as_u64() {
            Some(days) => output::counted(days, "day"),
            None => "for ever".to_owned(),
        };
        output::fields(&[
            ("measured values", days("raw_days")),
            ("values of minutes", days("minute_days")),
            ("values of hours", days("hour_days")),
        ])
    })
}
