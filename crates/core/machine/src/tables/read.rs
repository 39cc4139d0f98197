//! Reads a row by its key, or a page of rows.

use super::{Row, Table, layout};
use crate::{Fault, Halt, family::rows, grants::Read};
use althing_protocol::{Error, Result, json, limits};
use althing_state::{Key, Order, Range};
use data_encoding::HEXLOWER;
use serde::Deserialize;
use serde_json::Value;
use std::ops::Bound;

const PAGE_ROWS_DEFAULT: usize = 100;
/// Rows are large at times, so a page gets them in several scans.
const SCAN_ROWS_MAX: usize = 128;

/// Selects rows of a table, as `wit/contract/tables.wit` describes it.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RowRange {
    /// The index that gives the order, if not the key.
    pub index: Option<String>,
    /// The values of its first columns.
    pub equal: Vec<Value>,
    /// The lowest value of the next column.
    pub from: Option<Value>,
    /// A value above all those of the next column.
    pub below: Option<Value>,
    /// Whether the last row comes first.
    pub reverse: bool,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The most rows to return.
    pub limit: Option<usize>,
}

impl RowRange {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        // The library's message may change with its version, so it stays out of the outcome.
        serde_json::from_value(json::parse("range", text.as_bytes())?).map_err(|_| {
            Error::invalid(
                "range: is malformed; it may have the text index, the list equal, the values from and \
                 below, the flag reverse, the text after and the number limit",
            )
        })
    }
}

/// Rows in the order that was asked for.
#[derive(Clone, Debug, Default)]
pub struct RowPage {
    /// Each as JSON.
    pub rows: Vec<String>,
    /// The `after` of the next page, if there is one.
    pub next: Option<String>,
}

impl RowPage {
    pub(crate) fn to_json(&self) -> String {
        format!(r#"{{"rows":[{}],"next":{}}}"#, self.rows.join(","), Value::from(self.next.clone()))
    }
}

/// The keys of a range's rows, or of their index entries.
struct Span {
    /// Of the whole table or index. A cursor is the rest of a key.
    base: Vec<u8>,
    /// The first key is included, and the end is not.
    first: Vec<u8>,
    end: Vec<u8>,
    order: Order,
}

impl Span {
    /// Drops the keys up to `last`.
    fn pass(&mut self, last: &[u8]) {
        match self.order {
            Order::Ascending => self.first = [last, &[0]].concat().max(self.first.clone()),
            Order::Descending => self.end = last.min(&self.end).to_vec(),
        }
    }

    fn range(&self) -> Range<'_> {
        let (start, end) = (Bound::Included(&*self.first), Bound::Excluded(&*self.end));
        Range { prefix: &self.base, start, end, order: self.order }
    }
}

impl Table<'_> {
    pub(crate) fn get(&mut self, state: &impl Read, key: &str) -> Result<Option<String>, Fault> {
        let key = self.parse_key(key)?;
        let stored = self.stored(state, &key)?;
        stored.map(|bytes| self.shown(&bytes)).transpose()
    }

    /// The tuple of a key that a guest has given as JSON.
    pub(super) fn parse_key(&self, key: &str) -> Result<Vec<u8>> {
        let values = match json::parse("key", key.as_bytes()).map_err(|error| self.blame(error))? {
            Value::Array(values) => values,
            value => vec![value],
        };
        let columns = &self.declared.key;
        if values.len() != columns.len() {
            let text = format!("key: has {} values; give {}", values.len(), columns.join(", "));
            return Err(self.blame(Error::invalid(text)));
        }
        self.check_values(columns, &values)?;
        Ok(layout::tuple(&values))
    }

    fn check_values<'a>(
        &self,
        columns: &[String],
        values: impl IntoIterator<Item = &'a Value>,
    ) -> Result<()> {
        let mut pairs = columns.iter().zip(values);
        let checked =
            pairs.try_for_each(|(name, value)| self.declared.column(name)?.check_value(value));
        checked.map_err(|error| self.blame(error))
    }

    pub(super) fn stored(
        &mut self,
        state: &impl Read,
        key: &[u8],
    ) -> Result<Option<althing_state::Value>, Halt> {
        self.effort.reads += 1;
        Ok(state.read(&Key::new(&self.space, &layout::row(&self.declared.name, key)))?)
    }

    pub(super) fn decode(&mut self, stored: &[u8]) -> Result<Row, Halt> {
        self.effort.decoded_bytes += stored.len() as u64;
        match json::parse("row", stored) {
            Ok(Value::Object(row)) => Ok(row),
            _ => Err(rows::missing("the JSON of a row")),
        }
    }

    /// The JSON of a stored row. An optional column that was added since is null.
    fn shown(&mut self, stored: &[u8]) -> Result<String, Fault> {
        if !self.declared.columns.iter().any(|column| column.optional) {
            self.effort.decoded_bytes += stored.len() as u64;
            return Ok(String::from_utf8_lossy(stored).into_owned());
        }
        let mut row = self.decode(stored)?;
        self.add_nulls(&mut row);
        Ok(encode(&row)?)
    }

    pub(super) fn add_nulls(&self, row: &mut Row) {
        for column in self.declared.columns.iter().filter(|column| column.optional) {
            row.entry(&column.name).or_insert(Value::Null);
        }
    }

    pub(crate) fn page(&mut self, state: &impl Read, range: &RowRange) -> Result<RowPage, Fault> {
        let limit = range.limit.unwrap_or(PAGE_ROWS_DEFAULT);
        let limit = limits::within("limit", limit, 1..=limits::SCAN_PAIRS_MAX);
        let limit = limit.map_err(|error| self.blame(error))?;
        let mut span = self.span(range)?;
        let (mut page, mut bytes) = (RowPage::default(), 0);
        loop {
            let wanted = (limit - page.rows.len()).min(SCAN_ROWS_MAX);
            let scanned = state.page(&self.space, span.range(), wanted)?;
            self.effort.reads += 1;
            self.effort.scanned += scanned.pairs.len() as u64;
            for (at, (key, value)) in scanned.pairs.iter().enumerate() {
                let stored = match range.index {
                    Some(_) => {
                        self.stored(state, value)?.ok_or_else(|| rows::missing("an indexed row"))?
                    }
                    None => value.clone(),
                };
                bytes += stored.len();
                page.rows.push(self.shown(&stored)?);
                if page.rows.len() == limit || bytes >= limits::SCAN_BYTES_MAX {
                    let has_more = scanned.more || at + 1 < scanned.pairs.len();
                    page.next = has_more.then(|| HEXLOWER.encode(&key[span.base.len()..]));
                    return Ok(page);
                }
            }
            match scanned.pairs.last() {
                Some((last, _)) if scanned.more => span.pass(last),
                _ => return Ok(page),
            }
        }
    }

    fn span(&self, range: &RowRange) -> Result<Span> {
        let table = &self.declared;
        let (base, columns) = match &range.index {
            Some(name) => {
                let index = table.index(name).map_err(|error| self.blame(error))?;
                (layout::index(&table.name, name), &index.columns)
            }
            None => (layout::row(&table.name, &[]), &table.key),
        };
        let has_bound = range.from.is_some() || range.below.is_some();
        if range.equal.len() + usize::from(has_bound) > columns.len() {
            let text = format!("range: has too many values; the order is {}", columns.join(", "));
            return Err(self.blame(Error::invalid(text)));
        }
        let up_to = |bound: &Option<Value>| {
            let values = || range.equal.iter().chain(bound);
            self.check_values(columns, values())
                .map(|()| [&*base, &layout::tuple(values())].concat())
        };
        let (first, mut end) = (up_to(&range.from)?, up_to(&range.below)?);
        end.extend(range.below.is_none().then_some(layout::BEYOND));
        let order = if range.reverse { Order::Descending } else { Order::Ascending };
        let mut span = Span { base, first, end, order };
        if let Some(after) = &range.after {
            let rest = HEXLOWER.decode(after.as_bytes()).map_err(|_| {
                self.blame(Error::invalid(
                    "after: is malformed; give the `next` of the previous page",
                ))
            })?;
            span.pass(&[&*span.base, &rest].concat());
        }
        Ok(span)
    }
}

pub(super) fn encode(row: &Row) -> Result<String> {
    let text = serde_json::to_vec(row).map_err(|_| Error::internal("row: has no JSON"))?;
    Ok(String::from_utf8_lossy(&json::canonical("row", &text)?).into_owned())
}
