//! Converts between a table's rows and CSV. The declaration says what each cell holds, so nothing is guessed.

use super::Line;
use crate::{commands::readings::csv::cell, prelude::*};
use althing_protocol::{json, tables::ColumnType, v1};
use althing_readings::csv_file::looks_like_formula;
use csv::{ReaderBuilder, StringRecord, StringRecordsIntoIter};

const SEPARATORS: [u8; 4] = *b",;\t|";
/// The records that may stand above the header, such as a title.
const PREAMBLE_MAX: usize = 20;

/// The rows of `text`. Empty ones are skipped.
pub(super) fn read<'a>(
    text: &'a str,
    table: &'a v1::Table,
) -> Result<impl Iterator<Item = Result<Line>> + 'a> {
    let (separator, position, header) = find_header(text, table)?;
    let columns = columns_of(&header, table).map_err(|error| at_line(error, text, &header))?;
    // Whoever pads the titles pads the cells too. Otherwise spaces belong to the text.
    let is_padded = header.iter().skip(1).any(|title| title.starts_with(' '));
    let records = records(text, separator).skip(position + 1);
    let lines = records.map(move |record| {
        let mut record = record.map_err(|error| Error::invalid(error.to_string()))?;
        if is_padded {
            record.trim();
        }
        if record.iter().all(|cell| cell.trim().is_empty()) {
            return Ok(None);
        }
        let row = row_of(&record, &columns).map_err(|error| at_line(error, text, &record))?;
        Ok(Some(Line { number: line_of(text, &record), row }))
    });
    Ok(lines.filter_map(Result::transpose))
}

fn records(text: &str, separator: u8) -> StringRecordsIntoIter<&[u8]> {
    let mut reader = ReaderBuilder::new();
    reader.has_headers(false).flexible(true).delimiter(separator);
    reader.from_reader(text.as_bytes()).into_records()
}

/// A record's position is where the previous one ended, before any empty lines.
fn line_of(text: &str, record: &StringRecord) -> u64 {
    let Some(position) = record.position() else { return 0 };
    let breaks =
        text.as_bytes()[position.byte() as usize..].iter().take_while(|it| b"\r\n".contains(it));
    position.line() + breaks.filter(|byte| **byte == b'\n').count() as u64
}

fn at_line(error: Error, text: &str, record: &StringRecord) -> Error {
    error.at(format_args!("line {}", line_of(text, record)))
}

fn column_named<'a>(table: &'a v1::Table, title: &str) -> Option<&'a v1::TableColumn> {
    let name = title.trim().replace([' ', '-'], "_");
    let alike = || table.columns.iter().find(|column| column.name.eq_ignore_ascii_case(&name));
    table.column(&name).ok().or_else(alike)
}

/// The separator, the position and the cells of the first record that names the most columns.
fn find_header(text: &str, table: &v1::Table) -> Result<(u8, usize, StringRecord)> {
    let candidates = SEPARATORS.into_iter().flat_map(|separator| {
        let first = records(text, separator).take(PREAMBLE_MAX).flatten().enumerate();
        first.map(move |(position, record)| (separator, position, record))
    });
    let named =
        |record: &StringRecord| record.iter().filter_map(|it| column_named(table, it)).count();
    let best = candidates.min_by_key(|(_, _, record)| std::cmp::Reverse(named(record)));
    best.filter(|(_, _, record)| named(record) > 0).ok_or_else(|| {
        Error::invalid(format!(
            "has no header; begin it with a line like: {}",
            header(table).trim_end()
        ))
    })
}

/// The column under each title. A trailing separator leaves an empty title.
fn columns_of<'a>(
    header: &StringRecord,
    table: &'a v1::Table,
) -> Result<Vec<Option<&'a v1::TableColumn>>> {
    let mut columns = Vec::new();
    for title in header {
        let column = match column_named(table, title) {
            None if title.trim().is_empty() => None,
            None => Some(table.column(title)?),
            Some(column) if columns.contains(&Some(column)) => {
                return Err(Error::invalid(format!(
                    "column {}: occurs twice; keep one",
                    column.name
                )));
            }
            found => found,
        };
        columns.push(column);
    }
    Ok(columns)
}

fn row_of(
    record: &StringRecord,
    columns: &[Option<&v1::TableColumn>],
) -> Result<serde_json::Map<String, Value>> {
    let mut row = serde_json::Map::new();
    for (at, text) in record.iter().enumerate() {
        match columns.get(at).copied().flatten() {
            Some(column) => drop(row.insert(column.name.clone(), value_of(text, column)?)),
            None if text.trim().is_empty() => {}
            None => {
                return Err(Error::invalid(format!(
                    "cell {}: has no title; put text that contains the separator in quotes",
                    at + 1
                )));
            }
        }
    }
    Ok(row)
}

fn value_of(text: &str, column: &v1::TableColumn) -> Result<Value> {
    let (kind, trimmed) = (column.kind()?, text.trim());
    let (value, hint) = match kind {
        ColumnType::Text if !text.is_empty() || !column.optional => {
            (Some(unguarded(text).into()), "")
        }
        _ if trimmed.is_empty() => (Some(Value::Null), ""),
        ColumnType::Integer => (trimmed.parse::<i64>().ok().map(Value::from), ", in digits only"),
        ColumnType::Number => {
            let number = trimmed.parse().ok().and_then(serde_json::Number::from_f64);
            (number.map(Value::from), ", with a point as its decimal mark")
        }
        ColumnType::Boolean => match trimmed.to_ascii_lowercase().as_str() {
            "true" | "yes" | "1" => (Some(true.into()), ""),
            "false" | "no" | "0" => (Some(false.into()), ""),
            _ => (None, ""),
        },
        ColumnType::Text | ColumnType::Json => {
            (json::parse("cell", unguarded(text).as_bytes()).ok(), "")
        }
    };
    value.ok_or_else(|| {
        let shown = preview(trimmed.as_bytes(), 40);
        Error::invalid(format!(
            "column {}: cannot hold {shown}; give {}{hint}",
            column.name,
            kind.expected()
        ))
    })
}

/// Whether `text` is a formula behind any number of apostrophes. An export adds one to those, and an import drops one.
fn hides_formula(text: &str) -> bool {
    looks_like_formula(text.trim_start_matches('\''))
}

fn unguarded(text: &str) -> &str {
    text.strip_prefix('\'').filter(|rest| hides_formula(rest)).unwrap_or(text)
}

pub(super) fn header(table: &v1::Table) -> String {
    Vec::from_iter(table.columns.iter().map(|column| column.name.as_str())).join(",") + "\r\n"
}

pub(super) fn line(row: &Value, table: &v1::Table) -> String {
    let guarded = |text: &str| match text.starts_with('\'') && hides_formula(text) {
        true => cell(&format!("'{text}")),
        false => cell(text),
    };
    let cells = table.columns.iter().map(|column| match &row[&column.name] {
        Value::Null => String::new(),
        Value::Number(number) => number.to_string(),
        Value::String(text) if column.kind() != Ok(ColumnType::Json) => guarded(text),
        other => guarded(&other.to_string()),
    });
    Vec::from_iter(cells).join(",") + "\r\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table() -> v1::Table {
        let columns = json!([
            {"name": "id", "type": "integer"}, {"name": "full_name", "type": "text"},
            {"name": "price", "type": "number", "optional": true},
            {"name": "more", "type": "json", "optional": true},
        ]);
        serde_json::from_value(json!({"name": "things", "columns": columns, "key": ["id"]}))
            .unwrap()
    }

    fn rows(text: &str) -> Result<Vec<(u64, Value)>> {
        let table = table();
        read(text, &table)?.map(|line| line.map(|it| (it.number, it.row.into()))).collect()
    }

    #[test]
    fn a_title_empty_rows_other_case_and_separators_change_nothing() {
        let ada = json!({"id": 7, "full_name": "Ada, Countess"});
        assert_eq!(rows("id,full_name\n7,\"Ada, Countess\"\n"), Ok(vec![(2, ada.clone())]));
        for separator in [";", "\t", "|", " ; "] {
            let text = "Members\r\n\r\nID;Full Name;\r\n;;\r\n\r\n7;Ada, Countess;\r\n"
                .replace(';', separator);
            assert_eq!(rows(&text), Ok(vec![(6, ada.clone())]));
        }
    }

    #[test]
    fn a_bad_cell_is_named_with_its_line() {
        for (text, words) in [
            ("id;price\n1;2\n\n2;2,5\n", "line 4: column price: cannot hold 2,5"),
            ("id\n1.000\n", "line 2: column id: cannot hold 1.000"),
            ("id,full_name\n1,Ada, Countess\n", "line 2: cell 3: has no title"),
            ("id,nmae\n", "line 1: column \"nmae\": is not declared"),
            ("1,Ada\n", "has no header"),
        ] {
            let error = rows(text).unwrap_err().message;
            assert!(error.starts_with(words), "{error}");
        }
    }

    #[test]
    fn text_stays_text_in_an_export_and_returns_unchanged() {
        for text in ["=1+1", "'=1+1", "''@x", "'plain", "a \"b\"\nc"] {
            let row = json!({"id": -1, "full_name": text, "price": 0.5, "more": {"a": [text]}});
            let line = line(&row, &table());
            assert!(!line.contains(",="), "{line}");
            assert_eq!(rows(&(header(&table()) + &line)), Ok(vec![(2, row)]));
        }
    }
}
