//! `althing readings import`: a logger's file becomes series.
//!
//! ```text
//!   layout    finds the separator, the header and the first row
//!   columns   says which column holds the time, and which hold values, with their units
//!   timeline  the time of each row                 moment   one date, time or zone
//!   sheet     reads all rows into series           number   one number
//!   series    sorts and checks one series          send     cuts a series into requests
//! ```
//!
//! The whole file is read and checked before the first value is sent.

mod columns;
mod layout;
mod moment;
mod number;
mod send;
mod series;
mod sheet;
#[cfg(test)]
mod tests;
mod timeline;

use crate::{
    context::Context,
    exit::Outcome,
    output::{self, table},
    values::Source,
};
use althing_node::outputs::readings::Imported;
use althing_protocol::Error;
use serde_json::{Value, json};
use series::Series;
use sheet::{Choices, Sheet};
use std::path::Path;

/// A year of ten series, measured every 5 s, has about 400 MiB.
const FILE_BYTES_MAX: usize = 1 << 30;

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
    #[arg(long = "as", value_name = "NODE/PLUGIN", value_parser = columns::prefix)]
    prefix: Option<String>,
    /// The zone of times that name none, like Europe/Berlin, UTC or +01:00 [default: the zone in the header,
    /// else the zone of this machine]
    #[arg(long, allow_hyphen_values = true, value_parser = moment::Zone::parse)]
    zone: Option<moment::Zone>,
    /// The order of day, month and year in dates like 01/02/26
    #[arg(long, value_name = "ORDER")]
    dates: Option<moment::Order>,
    /// The decimal mark in numbers like 1,234
    #[arg(long, value_name = "MARK")]
    decimal: Option<number::Mark>,
    /// The unit of a column or series, if the file names none or a wrong one; may be repeated
    #[arg(long = "unit", value_name = "NAME=UNIT", value_parser = columns::unit_of)]
    units: Vec<(String, String)>,
    /// Leave out this column or series; may be repeated
    #[arg(long = "skip", value_name = "NAME")]
    skipped: Vec<String>,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    context.refuse_key("imports of readings")?;
    let Args { file, dry_run, prefix, zone, dates, decimal, units, skipped } = args;
    let (source, name) = match file.as_str() {
        "-" => (Source::Stdin, "stdin"),
        _ => (Source::File(file.clone()), file.as_str()),
    };
    let text = source.read_text(FILE_BYTES_MAX)?;
    let stem = Path::new(name).file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let now_us = chrono::Utc::now().timestamp_micros().unsigned_abs();
    let choices = Choices { stem, prefix, zone, dates, decimal, units, skipped, now_us };
    let sheet =
        Sheet::read(&text, &choices).map_err(|fault| Error::invalid(format!("{name}: {fault}")))?;
    drop(text);
    let imported = match dry_run {
        true => None,
        false => Some(send::all(context, &sheet.series).await?),
    };
    context.out.show(&document(&sheet, imported), || report(&sheet, imported))
}

/// The beginning of a text of the file, for a message.
fn quoted(text: &str) -> String {
    format!("\"{}\"", output::preview(text.as_bytes(), 60))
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
