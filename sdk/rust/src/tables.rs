//! Tables: typed rows with a key and indexes, which the node keeps.
//!
//! ```
//! use althing_sdk::tables::{Range, Table};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Serialize, Deserialize)]
//! struct Note { id: u64, day: String, text: Option<String> }
//!
//! const NOTES: Table<Note> = Table::new("notes", &["id"])
//!     .columns(&[("id", "integer"), ("day", "text"), ("text", "text?")])
//!     .indexes(&[("by_day", &["day"])]);
//!
//! fn of_day(day: &str) -> althing_sdk::Result<Vec<Note>> {
//!     Ok(NOTES.page(&Range::index("by_day").equal(day))?.rows)
//! }
//! ```
//!
//! List each table in [`Contract::TABLES`](crate::Contract::TABLES).

use crate::{Error, Kind, Result, host};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use std::marker::PhantomData;

/// The query in which the node asks for the declarations.
pub(crate) const DECLARATIONS: &str = "tables/";

/// Each index with its columns.
type Indexes = &'static [(&'static str, &'static [&'static str])];

/// What the node knows of a [`Table`].
#[derive(Clone, Copy, Debug)]
pub struct Declaration {
    pub(crate) name: &'static str,
    pub(crate) key: &'static [&'static str],
    pub(crate) columns: &'static [(&'static str, &'static str)],
    pub(crate) indexes: Indexes,
    pub(crate) unique: Indexes,
}

impl Declaration {
    pub(crate) fn to_json(self) -> Value {
        let columns = self.columns.iter().map(|(name, kind)| {
            json!({"name": name, "type": kind.trim_end_matches('?'), "optional": kind.ends_with('?')})
        });
        let indexes = [(self.indexes, false), (self.unique, true)].into_iter().flat_map(|(all, unique)| {
            all.iter().map(move |(name, columns)| json!({"name": name, "columns": columns, "unique": unique}))
        });
        let (columns, indexes) = (Vec::from_iter(columns), Vec::from_iter(indexes));
        json!({"name": self.name, "key": self.key, "columns": columns, "indexes": indexes})
    }
}

/// A table whose rows read as `Row`. A key is a value, or a tuple if it has several columns.
#[derive(Debug)]
pub struct Table<Row> {
    declaration: Declaration,
    row: PhantomData<Row>,
}

impl<Row> Table<Row> {
    /// A table in which the columns `key` identify a row.
    pub const fn new(name: &'static str, key: &'static [&'static str]) -> Self {
        Self {
            declaration: Declaration { name, key, columns: &[], indexes: &[], unique: &[] },
            row: PhantomData,
        }
    }

    /// Each column with its type: `integer`, `number`, `text`, `boolean` or `json`. A `?` after that allows null.
    #[must_use]
    pub const fn columns(mut self, columns: &'static [(&'static str, &'static str)]) -> Self {
        self.declaration.columns = columns;
        self
    }

    /// Each index with its columns. The node builds a new one when the contract is upgraded.
    #[must_use]
    pub const fn indexes(mut self, indexes: Indexes) -> Self {
        self.declaration.indexes = indexes;
        self
    }

    /// Indexes in which no two rows may agree. A row with a null in their columns is left out.
    #[must_use]
    pub const fn unique(mut self, unique: Indexes) -> Self {
        self.declaration.unique = unique;
        self
    }

    /// For [`Contract::TABLES`](crate::Contract::TABLES).
    pub const fn declaration(&self) -> Declaration {
        self.declaration
    }

    /// The same table with rows of another type, such as those that a migration finds.
    pub const fn read_as<Other>(&self) -> Table<Other> {
        Table { declaration: self.declaration, row: PhantomData }
    }
}

impl<Row: DeserializeOwned> Table<Row> {
    /// The row with `key`.
    ///
    /// # Errors
    /// `invalid` if the key has another type.
    pub fn get(&self, key: impl Serialize) -> Result<Option<Row>> {
        let row = host::tables::get(self.declaration.name, &self.encode(&key)?)?;
        row.map(|row| self.decode(&row)).transpose()
    }

    /// Adds a row, and returns it. If the key is one integer and `row` lacks it, it gets the next number.
    ///
    /// # Errors
    /// `conflict` if its key or a unique value is taken; `invalid` if it does not fit the columns.
    pub fn insert(&self, row: &impl Serialize) -> Result<Row> {
        self.decode(&host::tables::insert(self.declaration.name, &self.encode(row)?)?)
    }

    /// Adds a row, or replaces the one with its key.
    ///
    /// # Errors
    /// As [`insert`](Self::insert).
    pub fn put(&self, row: &impl Serialize) -> Result<Row> {
        self.decode(&host::tables::put(self.declaration.name, &self.encode(row)?)?)
    }

    /// Sets the columns that `changes` has, and returns the row.
    ///
    /// # Errors
    /// As [`insert`](Self::insert), and `not-found`.
    pub fn update(&self, key: impl Serialize, changes: &impl Serialize) -> Result<Row> {
        self.decode(&host::tables::update(
            self.declaration.name,
            &self.encode(&key)?,
            &self.encode(changes)?,
        )?)
    }

    /// Deletes a row. Returns whether it was there.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub fn delete(&self, key: impl Serialize) -> Result<bool> {
        host::tables::delete(self.declaration.name, &self.encode(&key)?)
    }

    /// A page of the rows in `range`.
    ///
    /// # Errors
    /// `invalid` if the range does not fit the table.
    pub fn page(&self, range: &Range) -> Result<Page<Row>> {
        self.decode(&host::tables::page(self.declaration.name, &self.encode(range)?)?)
    }

    fn encode(&self, value: &impl Serialize) -> Result<String> {
        serde_json::to_string(value).map_err(|error| self.misfit(&error))
    }

    fn decode<T: DeserializeOwned>(&self, json: &str) -> Result<T> {
        serde_json::from_str(json).map_err(|error| self.misfit(&error))
    }

    fn misfit(&self, error: &serde_json::Error) -> Error {
        Error::of(Kind::Internal, format!("table {}: {error}", self.declaration.name))
    }
}

/// Selects rows. The default is the first 100 by key.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Range {
    pub(crate) index: Option<String>,
    pub(crate) equal: Vec<Value>,
    pub(crate) from: Option<Value>,
    pub(crate) below: Option<Value>,
    pub(crate) reverse: bool,
    pub(crate) after: Option<String>,
    pub(crate) limit: Option<u32>,
}

impl Range {
    /// The rows in the order of the index `name`.
    pub fn index(name: &str) -> Self {
        Self { index: Some(name.into()), ..Self::default() }
    }

    /// Only the rows with `value` in the next column of the order.
    #[must_use]
    pub fn equal(mut self, value: impl Into<Value>) -> Self {
        self.equal.push(value.into());
        self
    }

    /// Only the rows with at least `value` in the column after the equal ones.
    #[must_use]
    pub fn from(self, value: impl Into<Value>) -> Self {
        Self { from: Some(value.into()), ..self }
    }

    /// Only the rows with less than `value` there.
    #[must_use]
    pub fn below(self, value: impl Into<Value>) -> Self {
        Self { below: Some(value.into()), ..self }
    }

    /// The last row first.
    #[must_use]
    pub fn reverse(self) -> Self {
        Self { reverse: true, ..self }
    }

    /// The page after the one whose [`next`](Page::next) this is.
    #[must_use]
    pub fn after(self, after: Option<String>) -> Self {
        Self { after, ..self }
    }

    /// At most `rows`, from 1 to 1,000.
    #[must_use]
    pub fn limit(self, rows: u32) -> Self {
        Self { limit: Some(rows), ..self }
    }
}

/// A part of a [`Range`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page<Row> {
    /// The rows, in order.
    pub rows: Vec<Row>,
    /// Leads to the next page, if there is one.
    pub next: Option<String>,
}
