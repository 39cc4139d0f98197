//! The tables of a test realm: lists of rows, sorted when they are read.

use super::host::{check_writes, with};
use crate::{
    Error, Kind, Result,
    tables::{Declaration, Page, Range},
};
use serde_json::{Map, Value, json};
use std::{cmp::Ordering, collections::BTreeMap};

type Row = Map<String, Value>;

const PAGE_ROWS_DEFAULT: u32 = 100;
const PAGE_ROWS_MAX: u32 = 1_000;

/// The tables of all programs, by program and name.
#[derive(Clone, Debug, Default)]
pub(super) struct Tables(BTreeMap<(String, &'static str), Table>);

#[derive(Clone, Debug)]
struct Table {
    declared: Declaration,
    rows: Vec<Row>,
    last_id: u64,
}

impl Tables {
    pub(super) fn declare(&mut self, program: &str, tables: &[Declaration]) {
        for &declared in tables {
            let new = Table { declared, rows: Vec::new(), last_id: 0 };
            self.0.entry((program.to_owned(), declared.name)).or_insert(new).declared = declared;
        }
    }

    pub(super) fn rows(&self, program: &str, name: &str) -> Option<Vec<Value>> {
        let (_, table) = self.0.iter().find(|((of, table), _)| of == program && *table == name)?;
        Some(
            table.sorted(table.declared.key).into_iter().map(|(_, row)| table.shown(row)).collect(),
        )
    }
}

fn values(row: &Row, columns: &[&str]) -> Vec<Value> {
    columns.iter().map(|name| row.get(*name).cloned().unwrap_or_default()).collect()
}

/// Compares as many values as both have.
fn compare(a: &[Value], b: &[Value]) -> Ordering {
    let rank = |value: &Value| (value.as_str().map(str::to_owned), value.as_f64(), value.as_bool());
    let mut orders = a.iter().zip(b).filter_map(|(a, b)| rank(a).partial_cmp(&rank(b)));
    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

fn invalid(message: String) -> Error {
    Error::of(Kind::Invalid, message)
}

fn parse<T: serde::de::DeserializeOwned>(json: &str) -> Result<T> {
    serde_json::from_str(json).map_err(|error| invalid(error.to_string()))
}

impl Table {
    fn check_value(&self, name: &str, value: &Value) -> Result<()> {
        let column = self.declared.columns.iter().find(|(column, _)| *column == name);
        let (_, kind) =
            column.ok_or_else(|| invalid(format!("column {name:?}: is not declared")))?;
        let fits = match kind.trim_end_matches('?') {
            _ if value.is_null() => kind.ends_with('?'),
            "integer" => {
                value.as_f64().is_some_and(|it| it.fract() == 0.0 && it.abs() < 2_f64.powi(53))
            }
            "number" => value.is_number(),
            "text" => value.is_string(),
            "boolean" => value.is_boolean(),
            other => other == "json",
        };
        if fits {
            Ok(())
        } else {
            Err(invalid(format!("column {name}: holds {kind}, and not {value}")))
        }
    }

    fn position(&self, columns: &[&str], wanted: &[Value]) -> Option<usize> {
        self.rows.iter().position(|row| compare(&values(row, columns), wanted).is_eq())
    }

    fn find(&self, key: &str) -> Result<Option<usize>> {
        let key = match parse(key)? {
            Value::Array(values) => values,
            value => vec![value],
        };
        let columns = self.declared.key;
        if key.len() != columns.len() {
            return Err(invalid(format!(
                "key: has {} values; give {}",
                key.len(),
                columns.join(", ")
            )));
        }
        columns.iter().zip(&key).try_for_each(|(name, value)| self.check_value(name, value))?;
        Ok(self.position(columns, &key))
    }

    fn shown(&self, row: &Row) -> Value {
        let optional = self.declared.columns.iter().filter(|(_, kind)| kind.ends_with('?'));
        let nulls = optional.map(|(name, _)| ((*name).to_owned(), Value::Null));
        Value::Object(nulls.chain(row.clone()).collect())
    }

    /// Stores `row`, in the place of the one at `old`.
    fn store(&mut self, row: Row, old: Option<usize>) -> Result<String> {
        let Declaration { key, columns, unique, .. } = self.declared;
        for name in row.keys().map(String::as_str).chain(columns.iter().map(|(name, _)| *name)) {
            self.check_value(name, row.get(name).unwrap_or(&Value::Null))?;
        }
        for columns in unique.iter().map(|(_, columns)| *columns).chain([key]) {
            let own = values(&row, columns);
            if !own.contains(&Value::Null)
                && self.position(columns, &own).is_some_and(|at| Some(at) != old)
            {
                let text =
                    format!("another row has this {}, which must be unique", columns.join(", "));
                return Err(Error::of(Kind::Conflict, text));
            }
        }
        self.last_id =
            self.last_id.max(values(&row, key).first().and_then(Value::as_u64).unwrap_or(0));
        if let Some(at) = old {
            self.rows.remove(at);
        }
        let shown = self.shown(&row).to_string();
        self.rows.push(row);
        Ok(shown)
    }

    /// Each row after its place in the order of `columns`.
    fn sorted(&self, columns: &[&str]) -> Vec<(Vec<Value>, &Row)> {
        let place = |row| [values(row, columns), values(row, self.declared.key)].concat();
        let mut rows = Vec::from_iter(self.rows.iter().map(|row| (place(row), row)));
        rows.sort_by(|(a, _), (b, _)| compare(a, b));
        rows
    }

    fn page(&self, range: &Range) -> Result<Page<Value>> {
        let Declaration { key, indexes, unique, .. } = self.declared;
        let named = |all: &[(&str, &'static [&'static str])]| {
            all.iter()
                .find(|(name, _)| Some(*name) == range.index.as_deref())
                .map(|(_, columns)| *columns)
        };
        let columns = named(indexes).or(named(unique)).or(range.index.is_none().then_some(key));
        let columns =
            columns.ok_or_else(|| invalid(format!("index {:?}: is not declared", range.index)))?;
        let limit = range.limit.unwrap_or(PAGE_ROWS_DEFAULT);
        if !(1..=PAGE_ROWS_MAX).contains(&limit) {
            return Err(invalid(format!("limit {limit}: use 1 to {PAGE_ROWS_MAX}")));
        }
        let bound = |value: &Value| [&range.equal[..], std::slice::from_ref(value)].concat();
        let after: Option<Vec<Value>> = range.after.as_deref().map(parse).transpose()?;
        let onward = if range.reverse { Ordering::Less } else { Ordering::Greater };
        let mut rows = self.sorted(columns);
        rows.retain(|(place, _)| {
            compare(place, &range.equal).is_eq()
                && range.from.as_ref().is_none_or(|from| compare(place, &bound(from)).is_ge())
                && range.below.as_ref().is_none_or(|below| compare(place, &bound(below)).is_lt())
                && after.as_ref().is_none_or(|after| compare(place, after) == onward)
                && (named(unique).is_none() || !place.contains(&Value::Null))
        });
        if range.reverse {
            rows.reverse();
        }
        let (page, rest) = rows.split_at(rows.len().min(limit as usize));
        let next =
            page.last().filter(|_| !rest.is_empty()).map(|(place, _)| json!(place).to_string());
        Ok(Page { rows: page.iter().map(|(_, row)| self.shown(row)).collect(), next })
    }
}

fn with_table<T>(name: &str, work: impl FnOnce(&mut Table) -> Result<T>) -> Result<T> {
    with(|realm| {
        let mut tables = realm.kept.tables.0.iter_mut();
        let found = tables
            .find(|((program, table), _)| *program == realm.context.program && *table == name);
        let done = match found {
            Some((_, table)) => work(table),
            None => Err(invalid("is not declared; list it in `Contract::TABLES`".into())),
        };
        done.map_err(|error| Error::of(error.kind(), format!("table {name}: {error}")))
    })
}

fn changing<T>(name: &str, work: impl FnOnce(&mut Table) -> Result<T>) -> Result<T> {
    with(|realm| check_writes(realm))?;
    with_table(name, work)
}

pub(crate) fn get(table: &str, key: &str) -> Result<Option<String>> {
    with_table(table, |table| {
        Ok(table.find(key)?.map(|at| table.shown(&table.rows[at]).to_string()))
    })
}

pub(crate) fn insert(table: &str, row: &str) -> Result<String> {
    changing(table, |table| {
        let mut row: Row = parse(row)?;
        if let [key] = table.declared.key
            && table.declared.columns.contains(&(key, "integer"))
            && row.get(*key).is_none_or(Value::is_null)
        {
            row.insert((*key).into(), (table.last_id + 1).into());
        }
        table.store(row, None)
    })
}

pub(crate) fn put(table: &str, row: &str) -> Result<String> {
    changing(table, |table| {
        let row = parse(row)?;
        let old = table.position(table.declared.key, &values(&row, table.declared.key));
        table.store(row, old)
    })
}

pub(crate) fn update(table: &str, key: &str, changes: &str) -> Result<String> {
    changing(table, |table| {
        let missing = || Error::of(Kind::NotFound, format!("has no row with the key {key}"));
        let at = table.find(key)?.ok_or_else(missing)?;
        let row = table.rows[at].clone().into_iter().chain(parse::<Row>(changes)?).collect();
        if values(&row, table.declared.key) != values(&table.rows[at], table.declared.key) {
            return Err(invalid("key: cannot change; delete the row, and insert another".into()));
        }
        table.store(row, Some(at))
    })
}

pub(crate) fn delete(table: &str, key: &str) -> Result<bool> {
    changing(table, |table| Ok(table.find(key)?.map(|at| table.rows.remove(at)).is_some()))
}

pub(crate) fn page(table: &str, range: &str) -> Result<String> {
    with_table(table, |table| Ok(json!(table.page(&parse(range)?)?).to_string()))
}
