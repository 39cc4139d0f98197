//! The declarations of contracts' tables, and the instruction that imports rows.
//!
//! The error texts of this module are part of outcomes.

use crate::{Error, Result, limits, sys::instruction, v1};
use serde_json::{Map, Value};
use std::collections::BTreeSet;

/// The method of `sys` that imports rows.
pub const IMPORT: &str = "tables.import";
/// The query in which a contract declares its tables.
pub const DECLARATIONS: &str = "tables/";
/// Every language's JSON holds the integers up to this one exactly.
pub const INTEGER_MAX: u64 = (1 << 53) - 1;

const NAME_BYTES_MAX: usize = 64;

/// Imports rows into a table.
pub fn import(args: &v1::TableImport) -> v1::Instruction {
    instruction(IMPORT, args)
}

/// What a column holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ColumnType {
    /// A whole number within [`INTEGER_MAX`].
    Integer,
    /// Any number.
    Number,
    /// A string.
    Text,
    /// True or false.
    Boolean,
    /// Any JSON. It has no order, so it is in no key or index.
    Json,
}

impl ColumnType {
    fn holds(self, value: &Value) -> bool {
        let is_integer = |number: f64| number.fract() == 0.0 && number.abs() <= INTEGER_MAX as f64;
        match self {
            Self::Integer => value.as_f64().is_some_and(is_integer),
            Self::Number => value.is_number(),
            Self::Text => value.is_string(),
            Self::Boolean => value.is_boolean(),
            Self::Json => true,
        }
    }

    /// What such a column expects, for a message.
    pub fn expected(self) -> &'static str {
        match self {
            Self::Integer => "an integer below 2^53",
            Self::Number => "a number",
            Self::Text => "a text",
            Self::Boolean => "true or false",
            Self::Json => "JSON",
        }
    }
}

impl v1::TableColumn {
    /// The type of the column.
    ///
    /// # Errors
    /// `invalid` for an unknown one.
    pub fn kind(&self) -> Result<ColumnType> {
        Ok(match self.r#type.as_str() {
            "integer" => ColumnType::Integer,
            "number" => ColumnType::Number,
            "text" => ColumnType::Text,
            "boolean" => ColumnType::Boolean,
            "json" => ColumnType::Json,
            _ => {
                return Err(
                    self.error("has no known type; use integer, number, text, boolean or json")
                );
            }
        })
    }

    /// Checks that the column can hold `value`.
    ///
    /// # Errors
    /// `invalid`, naming the column.
    pub fn check_value(&self, value: &Value) -> Result<()> {
        let kind = self.kind()?;
        match value {
            Value::Null if self.optional => Ok(()),
            Value::Null => Err(self.error("has no value; give one, or make the column optional")),
            value if kind.holds(value) => Ok(()),
            _ => Err(self.error(&format!("has another type; give {}", kind.expected()))),
        }
    }

    fn error(&self, reason: &str) -> Error {
        Error::invalid(format!("column {}: {reason}", self.name))
    }
}

impl v1::Table {
    /// Checks a declaration.
    ///
    /// # Errors
    /// `invalid`, naming the part that is wrong.
    pub fn check(&self) -> Result<()> {
        check_names("column", self.columns.iter().map(|it| &it.name), limits::TABLE_COLUMNS_MAX)?;
        check_names("index", self.indexes.iter().map(|it| &it.name), limits::TABLE_INDEXES_MAX)?;
        self.columns.iter().try_for_each(|column| column.kind().map(drop))?;
        self.check_order(&self.key).map_err(|error| error.at("key"))?;
        if let Some(column) =
            self.columns.iter().find(|it| it.optional && self.key.contains(&it.name))
        {
            return Err(column.error("is in the key, so it cannot be optional"));
        }
        self.indexes.iter().try_for_each(|index| {
            self.check_order(&index.columns)
                .map_err(|error| error.at(format!("index {}", index.name)))
        })
    }

    fn check_order(&self, columns: &[String]) -> Result<()> {
        if columns.is_empty() {
            return Err(Error::invalid("has no column; name one"));
        }
        check_names("column", columns, limits::TABLE_COLUMNS_MAX)?;
        for name in columns {
            let column = self.column(name)?;
            if column.kind()? == ColumnType::Json {
                return Err(
                    column.error("holds JSON, which has no order; use a column of another type")
                );
            }
        }
        Ok(())
    }

    /// Checks that `row` has only declared columns, and a fitting value in each.
    ///
    /// # Errors
    /// `invalid`, naming the column.
    pub fn check_row(&self, row: &Map<String, Value>) -> Result<()> {
        // The order of a map's keys depends on the build.
        let stray =
            row.keys().filter(|name| !self.columns.iter().any(|it| it.name == **name)).min();
        stray.map(|name| self.column(name)).transpose()?;
        self.columns
            .iter()
            .try_for_each(|it| it.check_value(row.get(&it.name).unwrap_or(&Value::Null)))
    }

    /// The column `name`.
    ///
    /// # Errors
    /// `invalid`, listing the columns.
    pub fn column(&self, name: &str) -> Result<&v1::TableColumn> {
        let found = self.columns.iter().find(|column| column.name == name);
        found.ok_or_else(|| unknown("column", name, self.columns.iter().map(|it| &it.name)))
    }

    /// The index `name`.
    ///
    /// # Errors
    /// `invalid`, listing the indexes.
    pub fn index(&self, name: &str) -> Result<&v1::TableIndex> {
        let found = self.indexes.iter().find(|index| index.name == name);
        found.ok_or_else(|| unknown("index", name, self.indexes.iter().map(|it| &it.name)))
    }

    /// The column in which the node numbers new rows, if the key is one integer.
    pub fn numbered_column(&self) -> Option<&str> {
        let [name] = self.key.as_slice() else { return None };
        (self.column(name).ok()?.kind() == Ok(ColumnType::Integer)).then_some(name)
    }
}

/// Checks the names of a contract's tables, or of a table's columns or indexes.
///
/// # Errors
/// `invalid` if one is malformed or occurs twice, or if there are more than `max`.
pub fn check_names<'a>(
    what: &str,
    names: impl IntoIterator<Item = &'a String>,
    max: usize,
) -> Result<()> {
    let mut seen = BTreeSet::new();
    for name in names {
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
        let reason = if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !name.bytes().all(is_allowed)
        {
            format!("is no name; use 1 to {NAME_BYTES_MAX} of a-z A-Z 0-9 _")
        } else if !seen.insert(name) {
            "occurs twice; keep one".to_owned()
        } else if seen.len() > max {
            format!("is one too many; the limit is {max}")
        } else {
            continue;
        };
        return Err(Error::invalid(format!("{what} {}: {reason}", shown(name))));
    }
    Ok(())
}

/// The error for a `name` that is none of the `known` ones.
pub fn unknown<'a>(what: &str, name: &str, known: impl Iterator<Item = &'a String>) -> Error {
    let known = Vec::from_iter(known.map(String::as_str));
    let others = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
    Error::invalid(format!("{what} {}: is not declared; there are {others}", shown(name)))
}

fn shown(name: &str) -> String {
    format!("\"{}\"", name.as_bytes()[..name.len().min(NAME_BYTES_MAX)].escape_ascii())
}
