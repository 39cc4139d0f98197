//! `althing readings`: current and past sensor measurements.

use super::{mqtt, titles};
use crate::prelude::*;
use althing_node::api::TitleKind;
use althing_node::outputs::readings::{QualityShown, Reading, Readings};
use althing_operations::edit::{Edit, Patch};
use althing_readings::api::{
    KeepInput, ListInput, READINGS_KEEP, READINGS_KEEP_QUERY, READINGS_LIST,
};
use std::{collections::BTreeMap, time::Duration};

pub(super) mod csv;
mod export;
mod import;

/// How often `watch` polls.
const WATCH_PAUSE: Duration = Duration::from_secs(1);

/// Show sensor readings and their history
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing readings list kitchen
  althing readings get kitchen/bme680/temperature
  althing readings watch
  althing readings rename kitchen/bme680 Küche
  althing readings export --csv kitchen/bme680/temperature --from 7d > kitchen.csv
  althing readings import logger.csv --dry-run
  althing readings keep --raw 14 --minutes forever")]
pub(crate) enum Command {
    /// List the newest reading of each series
    List {
        /// Only readings of this NODE or NODE/PLUGIN
        prefix: Option<String>,
    },
    /// Print the newest reading of a series
    Get {
        /// The series, as `list` shows it
        #[arg(value_name = "NODE/PLUGIN/NAME")]
        series: String,
    },
    /// Print each new reading, until Ctrl-C
    Watch {
        /// Only readings of this NODE or NODE/PLUGIN
        prefix: Option<String>,
    },
    /// Set the display name of a series or device; keeps its id
    Rename {
        /// The series, or NODE/PLUGIN for the whole device
        #[arg(value_name = "NODE/PLUGIN[/NAME]")]
        id: String,
        /// The new name; pass "" to remove it
        title: String,
    },
    Export(export::Args),
    Import(import::Args),
    Keep(Keep),
}

/// Show or change how many days of history are kept
#[derive(Debug, clap::Args)]
pub(crate) struct Keep {
    /// Days to keep measured values, or forever
    #[arg(long, value_name = "DAYS", value_parser = days)]
    raw: Option<Days>,
    /// Days to keep the mean, minimum and maximum of each minute, or forever
    #[arg(long, value_name = "DAYS", value_parser = days)]
    minutes: Option<Days>,
    /// Days to keep hourly summaries, or forever
    #[arg(long, value_name = "DAYS", value_parser = days)]
    hours: Option<Days>,
}

/// A number of days. `None` means forever.
#[derive(Clone, Copy, Debug)]
struct Days(Option<u32>);

fn days(text: &str) -> std::result::Result<Days, String> {
    match text {
        "forever" => Ok(Days(None)),
        _ => {
            let days = text.strip_suffix('d').unwrap_or(text).parse();
            days.map(|days| Days(Some(days)))
                .map_err(|_| "expected a number of days like 30, or forever".into())
        }
    }
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote();
    match command {
        Command::List { prefix } => list(&remote.await?, prefix.as_deref()).await,
        Command::Get { series } => get(&remote.await?, &series).await,
        Command::Watch { prefix } => watch(&remote.await?, prefix.as_deref()).await,
        Command::Rename { id, title } => {
            context.refuse_key("new names")?;
            rename(&remote.await?, id.trim_end_matches('/'), &title).await
        }
        Command::Export(args) => export::run(&remote.await?, args).await,
        Command::Import(args) => import::run(context, args).await,
        Command::Keep(args) => keep(&remote.await?, args).await,
    }
}

pub(super) async fn read(remote: &Remote, prefix: Option<&str>) -> Result<Answer<Readings>> {
    remote.answer(READINGS_LIST, &ListInput { prefix: prefix.map(Into::into) }).await
}

async fn list(remote: &Remote, prefix: Option<&str>) -> Outcome {
    let output = read(remote, prefix).await?;
    let titles = titles::all(remote).await;
    let inputs = mqtt::inputs(remote).await;
    remote.out.show(&output, || {
        let title = |reading: &Reading| titles::of_series(&titles, &reading.series);
        let has_titles = output.readings.iter().any(|reading| title(reading).is_some());
        let row = |reading: &Reading| {
            let value = mqtt::position(&inputs, reading).map_or_else(|| value(reading), Into::into);
            let mut row = vec![reading.series.clone()];
            row.extend(has_titles.then(|| or_blank(title(reading))));
            row.extend([value, output::time(reading.time_us), notes(reading)]);
            row
        };
        let mut columns = vec!["SERIES"];
        columns.extend(has_titles.then_some("NAME"));
        columns.extend(["VALUE", "TIME", ""]);
        table(&columns, output.readings.iter().map(row), "no readings")
    })
}

async fn rename(remote: &Remote, id: &str, title: &str) -> Outcome {
    let is_below = |series: String| series == id || series.starts_with(&format!("{id}/"));
    let mut inputs = mqtt::inputs(remote).await.into_keys();
    let exists = !read(remote, Some(id)).await?.readings.is_empty()
        || inputs.any(|name| is_below(format!("{}/{name}", althing_mqtt::NODE)));
    // Allow removing the title of a series that no longer exists.
    if !exists && !title.is_empty() {
        let message =
            format!("{}: does not exist; `althing readings list` shows all series", printable(id));
        return Err(Error::not_found(message).into());
    }
    titles::rename(remote, TitleKind::Series, id, id, title).await
}

async fn get(remote: &Remote, series: &str) -> Outcome {
    let output = read(remote, Some(series)).await?;
    let Some(reading) = output.readings.iter().find(|reading| reading.series == series) else {
        let message = format!(
            "series {}: has no reading; `althing readings list` shows all series. A first start builds \
             the drivers for some minutes: `althing up` prints the progress, and `althing plugins` lists them",
            output::printable(series)
        );
        return Err(Error::not_found(message).into());
    };
    remote.out.show(&json!(reading), || line(reading))
}

async fn watch(remote: &Remote, prefix: Option<&str>) -> Outcome {
    let mut seen: BTreeMap<String, (u64, bool)> = BTreeMap::new();
    loop {
        let output = read(remote, prefix).await?;
        for reading in &output.readings {
            let state = (reading.time_us, reading.stale);
            let series = &reading.series;
            if seen.insert(series.clone(), state) != Some(state) {
                remote.out.item(&json!(reading), || format!("{series}  {}", line(reading)))?;
            }
        }
        tokio::time::sleep(WATCH_PAUSE).await;
    }
}

/// Formats a reading's value, time and notes as one line.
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

/// Returns the caveats to show next to a reading's value.
fn notes(reading: &Reading) -> String {
    let quality = (reading.quality != QualityShown::Good).then(|| {
        let reason = reading.reason.as_ref().filter(|reason| !reason.is_empty());
        super::word(reading.quality) + &or_blank(reason.map(|reason| format!(": {reason}")))
    });
    let stale = reading.stale.then(|| "stale".to_owned());
    let simulated = reading.simulated.then(|| "simulated".to_owned());
    [stale, quality, simulated].into_iter().flatten().collect::<Vec<_>>().join(", ")
}

async fn keep(remote: &Remote, args: Keep) -> Outcome {
    let days = |days: Option<Days>| days.map(|Days(days)| days);
    let patch = Patch::default()
        .with("raw_days", days(args.raw))
        .with("minute_days", days(args.minutes))
        .with("hour_days", days(args.hours));
    if !patch.is_empty() {
        remote
            .transact(READINGS_KEEP, &KeepInput { edit: Edit::new(patch, false), sign: false })
            .await?;
    }
    let keep = remote.answer(READINGS_KEEP_QUERY, &Nothing {}).await?;
    remote.out.show(&keep, || {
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
