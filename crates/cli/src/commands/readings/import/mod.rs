//! `althing readings import`: imports a logger's file as series.
//!
//! The whole file is read and checked before the first value is sent.

mod send;

use crate::{commands::job, prelude::*, values::Source};
use althing_node::outputs::readings::Imported;
use althing_readings::csv_file::{self, Choices, Encoding, Mark, Order, Series, Sheet, Text, Zone};
use std::{path::Path, time::UNIX_EPOCH};

/// Maximum file size. For scale, a year of ten series sampled every 5 s is about 400 MiB.
const FILE_BYTES_MAX: usize = 1 << 30;

/// Import series from a logger's CSV file, or from a file that `export --csv` wrote
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The file, or - for stdin
    #[arg(value_name = "FILE.csv")]
    file: String,
    /// Show columns, units and time zone as understood, and import nothing
    #[arg(long)]
    dry_run: bool,
    /// Prefix for series names [default: import/FILE, or the series names in the file]
    #[arg(long = "as", value_name = "NODE/PLUGIN", value_parser = csv_file::prefix)]
    prefix: Option<String>,
    /// The time column; repeat if the date and time are in separate columns
    #[arg(long, value_name = "COLUMN")]
    time: Vec<String>,
    /// A column to group rows by, like a room or sensor, or none; may be repeated
    #[arg(long, value_name = "COLUMN")]
    by: Vec<String>,
    /// Time zone for times without one, like Europe/Berlin, UTC or +01:00 [default: from the header, else this
    /// machine's]
    #[arg(long, allow_hyphen_values = true, value_parser = Zone::parse)]
    zone: Option<Zone>,
    /// The order of day, month and year in dates like 01/02/26 or 01.02.26
    #[arg(long, value_name = "ORDER", value_parser = job::one_of::<Order>(["dmy", "mdy", "ymd"]))]
    dates: Option<Order>,
    /// The decimal mark in numbers like 1,234
    #[arg(long, value_name = "MARK", value_parser = job::one_of::<Mark>(["point", "comma"]))]
    decimal: Option<Mark>,
    /// The file's encoding, like windows-1251 or gbk [default: by its byte order mark, else UTF-8 or Windows-1252]
    #[arg(long, value_name = "NAME", value_parser = Encoding::parse)]
    encoding: Option<Encoding>,
    /// Set or override the unit of a column or series; may be repeated
    #[arg(long = "unit", value_name = "NAME=UNIT", value_parser = csv_file::unit_of)]
    units: Vec<(String, String)>,
    /// Leave out this column or series; may be repeated
    #[arg(long = "skip", value_name = "NAME")]
    skipped: Vec<String>,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    context.refuse_key("imports of readings")?;
    let Args { file, dry_run, prefix, time, by, zone, dates, decimal, encoding, units, skipped } =
        args;
    let name = if file == "-" { "stdin" } else { file.as_str() };
    let bytes = Source::file_or_stdin(&file).read(FILE_BYTES_MAX)?;
    let text = Text::decode(name, &bytes, encoding)?;
    drop(bytes);
    let stem = Path::new(name).file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let now_us = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
    let machine_zone = althing_context::zone::Zone::of_machine()
        .ok()
        .and_then(|zone| Zone::parse(&zone.name?).ok());
    let facts = Choices { stem, machine_zone, now_us, ..Choices::default() };
    let choices = Choices { prefix, time, by, zone, dates, decimal, units, skipped, ..facts };
    let mut sheet = Sheet::read(&text.content, &choices)
        .map_err(|fault| Error::invalid(format!("{name}: {fault}")))?;
    sheet.notes.extend(text.note);
    drop(text.content);

    let mut imported = None;
    if !dry_run {
        let remote = context.remote().await?;
        imported = Some(send::values(context, &remote, &sheet.series).await?);
        if let Err(error) = send::titles(&remote, &sheet.series).await {
            sheet.notes.push(format!(
                "the values are imported, but not all titles of their series: {}",
                error.message
            ));
        }
    }
    context.out.show(&document(&sheet, imported), || report(&sheet, imported))
}

fn document(sheet: &Sheet, imported: Option<Imported>) -> Value {
    let series = |series: &Series| {
        let ((from_us, to_us), (min, max)) = (series.span(), series.extremes());
        json!({
            "column": series.column, "series": series.name, "title": series.title, "unit": series.unit,
            "values": series.values.len(), "from_us": from_us, "to_us": to_us, "min": min, "max": max,
        })
    };
    json!({
        "time": sheet.time, "zone": sheet.zone, "by": sheet.by, "notes": sheet.notes,
        "imported": imported, "series": sheet.series.iter().map(series).collect::<Vec<_>>(),
    })
}

fn report(sheet: &Sheet, imported: Option<Imported>) -> String {
    let row = |series: &Series| {
        let ((from_us, to_us), (min, max)) = (series.span(), series.extremes());
        let Series { column, name, unit, values, .. } = series;
        let count = output::number(values.len() as u64);
        let range = format!("{min} to {max}");
        let from = output::time(from_us);
        let to = output::time(to_us);
        vec![column.clone(), name.clone(), unit.clone(), count, range, from, to]
    };
    let titles = ["COLUMN", "SERIES", "UNIT", "VALUES", "RANGE", "FIRST", "LAST"];
    let mut fields = vec![("time", sheet.time.clone()), ("zone", sheet.zone.clone())];
    fields.extend(sheet.by.iter().map(|title| ("by", title.clone())));
    fields.extend(sheet.notes.iter().map(|note| ("note", note.clone())));
    let end = match imported {
        None => "Nothing was imported. To import, run the command without --dry-run.".to_owned(),
        Some(Imported { added, known: 0 }) => format!("Added {}.", output::counted(added, "value")),
        Some(Imported { added, known }) => format!(
            "Added {}. Left out {}, because the history already has values for these times. Those \
             are kept, even if they differ; docs/guides/sensors/readings.md says how to undo an \
             import.",
            output::counted(added, "value"),
            output::number(known)
        ),
    };
    let rows = table(&titles, sheet.series.iter().map(row), "");
    format!("{}\n\n{rows}\n\n{end}", output::fields(&fields))
}
