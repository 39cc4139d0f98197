//! `althing program import`.

use super::{Line, TableName, csv_rows};
use crate::prelude::*;
use althing_node::outputs::programs::StoredTable;
use althing_operations::{
    api::PROGRAM_IMPORT,
    sys::{ExistingRow, RowsImported, TableImportInput},
};
use althing_protocol::{json, read_within, tables::INTEGER_MAX, text_of};
use std::path::PathBuf;

const FILE_BYTES_MAX: usize = 1 << 30;
/// Other calls wait for one batch at most, so it takes about as long as a flush.
const BATCH_ROWS_MAX: usize = 128;
const BATCH_BYTES_MAX: usize = 128 << 10;

/// Add the rows of a CSV or JSON Lines file to a contract's table
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The contract does not run, so only the table's own rules are checked. Each row needs its key. Rows
that the table has already are skipped, so running the command again finishes an interrupted import.

Examples:
  althing program import rules members members.csv
  althing program import rules bookings old-bookings.csv --number-from 1000
  althing program import rules bookings bookings.jsonl --existing replace")]
pub(crate) struct Args {
    #[command(flatten)]
    name: TableName,
    /// CSV with the names of the columns above its rows, or a JSON object on each line
    file: PathBuf,
    /// For a file without keys: number its rows, from this key on
    #[arg(long, value_name = "KEY", value_parser = clap::value_parser!(u64).range(..=INTEGER_MAX))]
    number_from: Option<u64>,
    /// What becomes of a stored row that has a line's key and other values
    #[arg(long, value_enum, default_value = "refuse")]
    existing: Existing,
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
enum Existing {
    Refuse,
    Keep,
    Replace,
}

impl From<Existing> for ExistingRow {
    fn from(existing: Existing) -> Self {
        match existing {
            Existing::Refuse => Self::Refuse,
            Existing::Keep => Self::Keep,
            Existing::Replace => Self::Replace,
        }
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let file = args.file.display().to_string();
    let text = text_of(&file, &read_within(&args.file, FILE_BYTES_MAX)?)?;
    let remote = context.remote().await?;
    let table = args.name.find(&remote).await?;
    let source = Source { text: &text, table: &table, number_from: args.number_from };
    let unchanged =
        |error: Error| error.reworded(format!("{file}: {}. Nothing was imported", error.message));
    let (count, last_id) = source.survey().map_err(unchanged)?;

    let bar = remote.out.bar("importing {bar:30} {human_pos} of {human_len} rows");
    bar.set_length(count);
    let TableName { program, table: name } = args.name;
    let existing = args.existing.into();
    let mut input =
        TableImportInput { program, table: name, existing, last_id, ..Default::default() };
    let mut sum = RowsImported::default();
    let mut lines = source.lines()?;
    while fill(&mut input, &mut lines)? {
        let done =
            remote.send(PROGRAM_IMPORT, &input).await.map_err(|error| match bar.position() {
                0 => unchanged(error),
                done => error.reworded(format!(
                    "{file}: {}. The first {} are in the table, and another run skips them",
                    error.message,
                    counted(done, "row")
                )),
            })?;
        bar.inc(input.rows.len() as u64);
        sum = RowsImported {
            added: sum.added + done.added,
            replaced: sum.replaced + done.replaced,
            kept: sum.kept + done.kept,
            index: done.index,
        };
    }
    bar.finish_and_clear();
    context.out.show(&json!(sum), || summary(&input.table, &sum))
}

/// Puts the next batch into `input`. Returns whether there was one.
fn fill(
    input: &mut TableImportInput,
    lines: &mut impl Iterator<Item = Result<Line>>,
) -> Result<bool> {
    input.rows.clear();
    input.lines.clear();
    let mut bytes = 0;
    while input.rows.len() < BATCH_ROWS_MAX
        && bytes < BATCH_BYTES_MAX
        && let Some(Line { number, row }) = lines.next().transpose()?
    {
        bytes += input.rows.push_mut(row.into()).to_string().len();
        input.lines.push(number);
    }
    Ok(!input.rows.is_empty())
}

fn summary(table: &str, RowsImported { added, replaced, kept, .. }: &RowsImported) -> String {
    let mut text = format!("{table}: added {}", counted(*added, "row"));
    if *replaced > 0 {
        text += &format!(", replaced {}", number(*replaced));
    }
    if *kept > 0 {
        text += &format!(", skipped {} that it had already", number(*kept));
    }
    text
}

/// A file, read as rows of a table.
struct Source<'a> {
    text: &'a str,
    table: &'a StoredTable,
    number_from: Option<u64>,
}

impl<'a> Source<'a> {
    fn lines(&self) -> Result<impl Iterator<Item = Result<Line>> + Send + use<'a>> {
        let table = &self.table.declaration;
        let numbered = match (self.number_from, table.numbered_column()) {
            (Some(first), Some(column)) => Some((first, column)),
            (Some(_), None) => {
                return Err(Error::invalid("--number-from: needs a key that is one integer"));
            }
            (None, _) => None,
        };
        let lines: Box<dyn Iterator<Item = Result<Line>> + Send> =
            match self.text.trim_start().chars().next() {
                Some('{' | '[') => Box::new(json_lines(self.text)),
                _ => Box::new(csv_rows::read(self.text, table)?),
            };
        Ok(lines.zip(0..).map(move |(line, position)| {
            let mut line = line?;
            if let Some((first, column)) = numbered
                && line
                    .row
                    .insert(column.into(), (first + position).into())
                    .is_some_and(|old| !old.is_null())
            {
                let text =
                    format!("line {}: has its own {column}; leave out --number-from", line.number);
                return Err(Error::invalid(text));
            }
            Ok(line)
        }))
    }

    /// Checks every row before the first is sent. Returns their count, and the highest number among their keys.
    fn survey(&self) -> Result<(u64, u64)> {
        let numbered = self.table.declaration.numbered_column();
        let (mut count, mut last_id) = (0, 0);
        for line in self.lines()? {
            let Line { number, row } = line?;
            let id = numbered.map(|column| (column, row.get(column).unwrap_or(&Value::Null)));
            if let Some((column, Value::Null)) = id {
                return Err(Error::invalid(format!(
                    "line {number}: has no {column}, by which another run would know it; add that column, or \
                     number the rows with --number-from {}",
                    self.table.last_id + 1
                )));
            }
            self.table
                .declaration
                .check_row(&row)
                .map_err(|error| error.at(format_args!("line {number}")))?;
            last_id = last_id.max(id.and_then(|(_, id)| id.as_u64()).unwrap_or_default());
            count += 1;
        }
        Ok((count, last_id))
    }
}

fn json_lines(text: &str) -> impl Iterator<Item = Result<Line>> {
    let lines = (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty());
    lines.map(|(number, line)| match json::parse(&format!("line {number}"), line.as_bytes()) {
        Ok(Value::Object(row)) => Ok(Line { number, row }),
        Err(error) if line.trim_start().starts_with('{') => Err(error),
        _ => Err(Error::invalid(format!("line {number}: is no JSON object; put one on each line"))),
    })
}
