//! `althing readings import`: a logger's file becomes series.
//!
//! The whole file is read and checked before the first value is sent.

mod send;

use crate::{commands::job, prelude::*, values::Source};
use althing_node::outputs::readings::Imported;
use althing_readings::csv_file::{self, Choices, Mark, Order, Series, Sheet, Zone};
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use std::{path::Path, time::UNIX_EPOCH};

/// A year of ten series, measured every 5 s, has about 400 MiB.
const FILE_BYTES_MAX: usize = 1 << 30;
const ORDERS: &[(&str, &str, Order)] = &[
    ("dmy", "Day, month, year", Order::Dmy),
    ("mdy", "Month, day, year", Order::Mdy),
    ("ymd", "Year, month, day", Order::Ymd),
];
const MARKS: &[(&str, &str, Mark)] =
    &[("point", "1,234.5", Mark::Point), ("comma", "1.234,5", Mark::Comma)];

/// Make series of a logger's CSV file, or of a file that `export --csv` wrote
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The file, or - for stdin
    #[arg(value_name = "FILE.csv")]
    file: String,
    /// Show columns, units and time zone as understood, and import nothing
    #[arg(long)]
    dry_run: bool,
    /// The beginning of the series' names [default: import/FILE, or the series that the file names]
    #[arg(long = "as", value_name = "NODE/PLUGIN", value_parser = csv_file::prefix)]
    prefix: Option<String>,
    /// The zone of times that name none, like Europe/Berlin, UTC or +01:00 [default: the zone in the header,
    /// else the zone of this machine]
    #[arg(long, allow_hyphen_values = true, value_parser = Zone::parse)]
    zone: Option<Zone>,
    /// The order of day, month and year in dates like 01/02/26
    #[arg(long, value_name = "ORDER", value_parser = one_of(ORDERS))]
    dates: Option<Order>,
    /// The decimal mark in numbers like 1,234
    #[arg(long, value_name = "MARK", value_parser = one_of(MARKS))]
    decimal: Option<Mark>,
    /// The unit of a column or series, if the file names none or a wrong one; may be repeated
    #[arg(long = "unit", value_name = "NAME=UNIT", value_parser = csv_file::unit_of)]
    units: Vec<(String, String)>,
    /// Leave out this column or series; may be repeated
    #[arg(long = "skip", value_name = "NAME")]
    skipped: Vec<String>,
}

/// The parser for a table of words, each with its help and its meaning.
fn one_of<T: Copy + Send + Sync>(
    words: &'static [(&str, &str, T)],
) -> impl TypedValueParser<Value = T> {
    let names = words.iter().map(|&(name, help, _)| PossibleValue::new(name).help(help));
    PossibleValuesParser::new(names).try_map(move |name| {
        words.iter().find(|word| word.0 == name).map(|word| word.2).ok_or("is unknown")
    })
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    context.refuse_key("imports of readings")?;
    let Args { file, dry_run, prefix, zone, dates, decimal, units, skipped } = args;
    let name = if file == "-" { "stdin" } else { file.as_str() };
    let text = Source::file_or_stdin(&file).read_text(FILE_BYTES_MAX)?;
    let stem = Path::new(name).file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let now_us = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
    let machine_zone =
        job::zone::Zone::of_machine().ok().and_then(|zone| Zone::parse(&zone.name?).ok());
    let choices =
        Choices { stem, prefix, zone, machine_zone, dates, decimal, units, skipped, now_us };
    let sheet =
        Sheet::read(&text, &choices).map_err(|fault| Error::invalid(format!("{name}: {fault}")))?;
    drop(text);
    let imported = match dry_run {
        true => None,
        false => Some(send::all(context, &sheet.series).await?),
    };
    context.out.show(&document(&sheet, imported), || report(&sheet, imported))
}

fn document(sheet: &Sheet, imported: Option<Imported>) -> Value {
    let series = |series: &Series| {
        let ((from_us, to_us), (min, max)) = (series.span(), series.extremes());
        json!({
            "column": series.column, "series": series.name, "unit": series.unit,
            "values": series.values.len(), "from_us": from_us, "to_us": to_us, "min": min, "max": max,
        })
    };
    json!({
        "time": sheet.time, "zone": sheet.zone, "notes": sheet.notes, "imported": imported,
        "series": sheet.series.iter().map(series).collect::<Vec<_>>(),
    })
}

fn report(sheet: &Sheet, imported: Option<Imported>) -> String {
    let row = |series: &Series| {
        let ((from_us, to_us), (min, max)) = (series.span(), series.extremes());
        let Series { column, name, unit, values } = series;
        let (count, range) = (output::number(values.len() as u64), format!("{min} to {max}"));
        let (from, to) = (output::time(from_us), output::time(to_us));
        vec![column.clone(), name.clone(), unit.clone(), count, range, from, to]
    };
    let titles = ["COLUMN", "SERIES", "UNIT", "VALUES", "RANGE", "FIRST", "LAST"];
    let mut fields = vec![("time", sheet.time.clone()), ("zone", sheet.zone.clone())];
    fields.extend(sheet.notes.iter().map(|note| ("note", note.clone())));
    let end = match imported {
        None => "Nothing was imported. To import, run the command without --dry-run.".to_owned(),
        Some(Imported { added, known: 0 }) => format!("Added {}.", output::counted(added, "value")),
        Some(Imported { added, known }) => format!(
            "Added {}. Left out {}, because the history has values of these times. Those stay, also if they \
             differ; docs/import.md says how to undo an import.",
            output::counted(added, "value"),
            output::number(known)
        ),
    };
    let rows = table(&titles, sheet.series.iter().map(row), "");
    format!("{}\n\n{rows}\n\n{end}", output::fields(&fields))
}
