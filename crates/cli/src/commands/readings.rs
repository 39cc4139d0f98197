//! `althing readings`: what sensors measure, now and before.

use crate::{
    answer::Answer,
    context::{Context, Remote},
    exit::{Outcome, Stop},
    output::{self, table},
    values,
};
use althing_node::outputs::readings::{self, HistoryOutput, QualityShown, Reading, Readings};
use althing_operations::known_fields;
use althing_protocol::{Error, Result};
use serde::Deserialize;
use serde_json::json;
use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

pub(super) mod csv;
mod import;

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
  althing readings import logger.csv --dry-run
  althing readings keep --raw 14 --minutes forever")]
pub(crate) enum Command {
    List(List),
    Get(Get),
    Watch(Watch),
    Export(Export),
    Import(import::Args),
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
    /// The beginning: a time in UTC like 2026-09-21T14:00:00Z or 2026-09-21, or so long ago, like 7d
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
        Err(_) => [text, &format!("{text}T00:00:00Z")]
            .into_iter()
            .find_map(|time| humantime::parse_rfc3339_weak(time).ok()),
    };
    let since = time.and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let us = since.and_then(|since| u64::try_from(since.as_micros()).ok());
    us.ok_or_else(|| "wants a time like 2026-09-21T14:00:00Z, or how long ago, like 7d".into())
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote();
    match command {
        Command::List(args) => list(context, &remote.await?, args).await,
        Command::Get(args) => get(context, &remote.await?, args).await,
        Command::Watch(args) => watch(context, &remote.await?, args).await,
        Command::Export(args) => export(context, &remote.await?, args).await,
        Command::Import(args) => import::run(context, args).await,
        Command::Keep(args) => keep(context, &remote.await?, args).await,
    }
}

async fn read(remote: &Remote, prefix: Option<&str>) -> Result<Answer<Readings>> {
    remote.ask("query:readings.list.v1", json!({ "prefix": prefix })).await
}

async fn list(context: &Context, remote: &Remote, args: List) -> Outcome {
    let output = read(remote, args.prefix.as_deref()).await?;
    context.out.show(&output, || {
        let row = |reading: &Reading| {
            let time = output::time(reading.time_us);
            vec![reading.series.clone(), value(reading), time, notes(reading)]
        };
        let readings = output.readings.iter().map(row);
        table(&["SERIES", "VALUE", "TIME", ""], readings, "no readings")
    })
}

async fn get(context: &Context, remote: &Remote, args: Get) -> Outcome {
    let output = read(remote, Some(&args.series)).await?;
    let found = output.readings.iter().find(|reading| reading.series == args.series);
    let reading = found.ok_or_else(|| {
        Error::not_found(format!(
            "series {}: has no reading; `althing readings list` shows all series",
            output::printable(&args.series)
        ))
    })?;
    context.out.show(&json!(reading), || line(reading))
}

async fn watch(context: &Context, remote: &Remote, args: Watch) -> Outcome {
    let mut seen: BTreeMap<String, (u64, bool)> = BTreeMap::new();
    loop {
        let output = read(remote, args.prefix.as_deref()).await?;
        for reading in &output.readings {
            let state = (reading.time_us, reading.stale);
            let series = &reading.series;
            if seen.insert(series.clone(), state) != Some(state) {
                context.out.item(&json!(reading), || format!("{series}  {}", line(reading)))?;
            }
        }
        tokio::time::sleep(WATCH_PAUSE).await;
    }
}

/// Value, time and notes of a reading on one line.
fn line(reading: &Reading) -> String {
    let time = output::time(reading.time_us);
    format!("{}  {time}  {}", value(reading), output::printable(&notes(reading))).trim_end().into()
}

fn value(reading: &Reading) -> String {
    match reading.value {
        Some(value) => format!("{value} {}", output::printable(&reading.unit)).trim().into(),
        None => "-".into(),
    }
}

/// What a person has to know beside the value.
fn notes(reading: &Reading) -> String {
    let quality = match reading.quality {
        QualityShown::Good => None,
        QualityShown::Uncertain => Some("uncertain"),
        QualityShown::Bad => Some("bad"),
    };
    let quality = quality.map(|quality| match reading.reason.as_deref() {
        None | Some("") => quality.to_owned(),
        Some(reason) => format!("{quality}: {reason}"),
    });
    let stale = reading.stale.then(|| "stale".to_owned());
    let simulated = reading.simulated.then(|| "simulated".to_owned());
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
            let page: HistoryOutput = remote.ask("query:readings.history.v1", page).await?;
            is_empty &= page.times_us.is_empty();
            print(context, &page, args.to, is_csv)?;
            from_us = to_us;
        }
        if is_empty {
            check_series(context, remote, series).await?;
        }
    }
    Ok(())
}

/// Tells a series without values in this time from one that there never was.
async fn check_series(context: &Context, remote: &Remote, series: &str) -> Outcome {
    let known = read(remote, None).await?;
    if let Some(reading) = known.readings.iter().find(|reading| reading.series == series) {
        let newest = output::time(reading.time_us);
        context.out.note(&format!(
            "{series} has no values between --from and --to; its newest is of {newest}"
        ));
        return Ok(());
    }
    let text =
        format!("series {series:?}: has no readings; `althing readings list` shows all series");
    Err(Error::not_found(text).into())
}

/// Prints the values of a page before `until_us`.
fn print(context: &Context, page: &HistoryOutput, until_us: u64, is_csv: bool) -> Result<(), Stop> {
    let (series, unit) = (&page.series, &page.unit);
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
        context.out.item(&item, || {
            let range = if min == max { String::new() } else { format!("  ({min} to {max})") };
            let unit = output::printable(unit);
            format!("{}  {series}  {mean} {unit}{range}", output::time(time_us))
        })?;
    }
    if lines.is_empty() { Ok(()) } else { context.out.bytes(lines.as_bytes()) }
}

/// The answer of `query:readings.keep.v1`.
#[derive(Deserialize)]
struct Chosen(#[serde(deserialize_with = "known_fields")] readings::Keep);

async fn keep(context: &Context, remote: &Remote, args: Keep) -> Outcome {
    let Answer { output: Chosen(before), mut json } =
        remote.ask("query:readings.keep.v1", json!({})).await?;
    let keep = readings::Keep {
        raw_days: args.raw.map_or(before.raw_days, |Days(days)| days),
        minute_days: args.minutes.map_or(before.minute_days, |Days(days)| days),
        hour_days: args.hours.map_or(before.hour_days, |Days(days)| days),
    };
    if args.raw.or(args.minutes).or(args.hours).is_some() {
        // The fields of a newer node go back unchanged, or the node would reset them.
        for (name, days) in json!(keep).as_object().into_iter().flatten() {
            json[name] = days.clone();
        }
        remote.call("action:readings.keep.v1", json.clone()).await?;
    }
    context.out.show(&json, || {
        let days = |days: Option<u32>| match days {
            Some(days) => output::counted(days.into(), "day"),
            None => "for ever".to_owned(),
        };
        output::fields(&[
            ("measured values", days(keep.raw_days)),
            ("values of minutes", days(keep.minute_days)),
            ("values of hours", days(keep.hour_days)),
        ])
    })
}
