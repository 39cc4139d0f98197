//! The keys in the keyspace of a contract's tables.
//!
//! ```text
//!   c TABLE                      -> TableCount
//!   d TABLE                      -> Table
//!   i TABLE 0 INDEX 0 TUPLE      -> the row's key, as a tuple. Unless the index is unique, TUPLE ends with that too
//!   r TABLE 0 TUPLE              -> the row, as canonical JSON
//! ```
//!
//! A tuple's bytes sort like its values, and no tuple is the start of another of its length.

use super::Row;
use althing_protocol::v1;
use serde_json::Value;

pub(super) const ROW: u8 = b'r';
/// Sorts after every further value of a tuple.
pub(super) const BEYOND: u8 = 0xff;

const NULL: u8 = 1;
const FALSE: u8 = 2;
const TRUE: u8 = 3;
const NUMBER: u8 = 4;
const TEXT: u8 = 5;

const KEYSPACE_END: &str = ".tables";

pub(crate) fn keyspace(program: &str) -> String {
    format!("{program}{KEYSPACE_END}")
}

/// The program whose tables are in `keyspace`.
pub(crate) fn program_of(keyspace: &str) -> Option<&str> {
    keyspace.strip_suffix(KEYSPACE_END)
}

pub(super) fn count(table: &str) -> Vec<u8> {
    [b"c", table.as_bytes()].concat()
}

pub(super) fn declaration(table: &str) -> Vec<u8> {
    [b"d", table.as_bytes()].concat()
}

/// With an empty `key`, the prefix of all rows.
pub(super) fn row(table: &str, key: &[u8]) -> Vec<u8> {
    [&[ROW], table.as_bytes(), &[0], key].concat()
}

/// The prefix of an index's entries.
pub(super) fn index(table: &str, index: &str) -> Vec<u8> {
    [b"i", table.as_bytes(), &[0], index.as_bytes(), &[0]].concat()
}

/// The entry of `row`, whose key is `key`. A unique index has none for a row with a null in its columns.
pub(super) fn entry(table: &str, of: &v1::TableIndex, row: &Row, key: &[u8]) -> Option<Vec<u8>> {
    if of.unique && values(row, &of.columns).any(|value| !has_order(value)) {
        return None;
    }
    let key = if of.unique { &[] } else { key };
    Some([&index(table, &of.name), &tuple(values(row, &of.columns)), key].concat())
}

pub(super) fn values<'a>(row: &'a Row, columns: &'a [String]) -> impl Iterator<Item = &'a Value> {
    columns.iter().map(|name| row.get(name).unwrap_or(&Value::Null))
}

fn has_order(value: &Value) -> bool {
    value.is_boolean() || value.is_number() || value.is_string()
}

/// Lists and objects count as null. Only a row from before its column's type changed can have one here.
pub(super) fn tuple<'a>(values: impl IntoIterator<Item = &'a Value>) -> Vec<u8> {
    let mut bytes = Vec::new();
    for value in values {
        match value {
            Value::Null | Value::Array(_) | Value::Object(_) => bytes.push(NULL),
            Value::Bool(is) => bytes.push(if *is { TRUE } else { FALSE }),
            Value::Number(number) => {
                bytes.push(NUMBER);
                bytes.extend(sortable(number.as_f64().unwrap_or_default()).to_be_bytes());
            }
            Value::String(text) => {
                bytes.push(TEXT);
                // UTF-8 has no 0xff, so every byte has a successor, and zero is free to end the text.
                bytes.extend(text.bytes().map(|byte| byte + 1));
                bytes.push(0);
            }
        }
    }
    bytes
}

fn sortable(number: f64) -> u64 {
    const SIGN: u64 = 1 << 63;
    // Minus zero is not below zero, so both get the same bits.
    if number < 0.0 { !number.to_bits() } else { number.to_bits() | SIGN }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn tuples_sort_like_their_values() {
        let sorted = json!([
            [null, 9],
            [false, 0],
            [true, 0],
            [-1e9, 0],
            [-1.5, 0],
            [0, null],
            [0, 0],
            [0.25, 0],
            [2, 0],
            [10, 0],
            ["", "z"],
            ["a", "z"],
            ["a\0", "a"],
            ["ab", "a"],
            ["ä", "a"],
        ]);
        let tuples = sorted.as_array().unwrap().iter().map(|it| tuple(it.as_array().unwrap()));
        assert!(Vec::from_iter(tuples).is_sorted_by(|a, b| a < b));
        assert_eq!(tuple(&[json!(-0.0), json!(2.0)]), tuple(&[json!(0), json!(2)]));
    }
}
