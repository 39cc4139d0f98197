//! Writes rows together with their index entries. After an error, the caller must undo the writes.

use super::{Row, Table, layout, read::encode};
use crate::{Fault, family::check_size};
use althing_protocol::{Error, Result, json, limits::ROW_BYTES_MAX, v1};
use althing_state::{Key, Scope};
use prost::Message;
use serde_json::Value;

/// A row that fits the declaration.
pub(super) struct Checked {
    row: Row,
    pub(super) key: Vec<u8>,
    pub(super) json: String,
}

impl Table<'_> {
    pub(crate) fn insert(&mut self, scope: &mut Scope, row: &str) -> Result<String, Fault> {
        let mut row = self.parse_row(row)?;
        if let Some(column) = self.declared.numbered_column().map(str::to_owned)
            && row.get(&column).is_none_or(Value::is_null)
        {
            row.insert(column, (self.count(scope)?.last_id + 1).into());
        }
        let new = self.check(row)?;
        if self.stored(scope, &new.key)?.is_some() {
            return Err(self.taken(&new.row, &self.declared.key).into());
        }
        self.replace(scope, None, new)
    }

    pub(crate) fn put(&mut self, scope: &mut Scope, row: &str) -> Result<String, Fault> {
        let new = self.check(self.parse_row(row)?)?;
        let old = self.find(scope, &new.key)?;
        self.replace(scope, old.as_ref(), new)
    }

    pub(crate) fn update(
        &mut self,
        scope: &mut Scope,
        key: &str,
        changes: &str,
    ) -> Result<String, Fault> {
        let tuple = self.parse_key(key)?;
        let Some(old) = self.find(scope, &tuple)? else {
            return Err(self
                .blame(Error::not_found(format!("has no row with the key {key}")))
                .into());
        };
        let mut row = old.clone();
        row.extend(self.parse_row(changes)?);
        let new = self.check(row)?;
        if new.key != tuple {
            let text = "key: cannot change; delete the row, and insert another";
            return Err(self.blame(Error::invalid(text)).into());
        }
        self.replace(scope, Some(&old), new)
    }

    pub(crate) fn delete(&mut self, scope: &mut Scope, key: &str) -> Result<bool, Fault> {
        let key = self.parse_key(key)?;
        let Some(old) = self.find(scope, &key)? else { return Ok(false) };
        self.move_entries(scope, &key, Some(&old), None)?;
        self.write(scope, &layout::row(&self.declared.name, &key), None)?;
        self.recount(scope, |count| count.rows -= 1)?;
        self.forget(scope, &old)?;
        Ok(true)
    }

    pub(super) fn parse_row(&self, text: &str) -> Result<Row> {
        match json::parse("row", text.as_bytes()).map_err(|error| self.blame(error))? {
            Value::Object(row) => Ok(row),
            _ => {
                Err(self.blame(Error::invalid("row: is no JSON object; give its columns by name")))
            }
        }
    }

    pub(super) fn find(&mut self, scope: &Scope, key: &[u8]) -> Result<Option<Row>, Fault> {
        let stored = self.stored(scope, key)?;
        Ok(stored.map(|bytes| self.decode(&bytes)).transpose()?)
    }

    pub(super) fn check(&self, mut row: Row) -> Result<Checked> {
        self.add_nulls(&mut row);
        let json = self.declared.check_row(&row).and_then(|()| encode(&row));
        let json = json.map_err(|error| self.blame(error))?;
        check_size("row", json.len(), "bytes", ROW_BYTES_MAX).map_err(|error| self.blame(error))?;
        Ok(Checked { key: layout::tuple(layout::values(&row, &self.declared.key)), row, json })
    }

    /// Stores `new` in the place of `old`, which has its key. Returns its JSON.
    pub(super) fn replace(
        &mut self,
        scope: &mut Scope,
        old: Option<&Row>,
        new: Checked,
    ) -> Result<String, Fault> {
        self.move_entries(scope, &new.key, old, Some(&new.row))?;
        self.write(scope, &layout::row(&self.declared.name, &new.key), Some(new.json.as_bytes()))?;
        if let Some(old) = old {
            self.forget(scope, old)?;
        } else {
            let id =
                self.declared.numbered_column().and_then(|column| new.row.get(column)?.as_f64());
            self.recount(scope, |count| {
                count.rows += 1;
                count.last_id = count.last_id.max(id.unwrap_or_default() as u64);
            })?;
        }
        Ok(new.json)
    }

    fn move_entries(
        &mut self,
        scope: &mut Scope,
        key: &[u8],
        old: Option<&Row>,
        new: Option<&Row>,
    ) -> Result<(), Fault> {
        for at in 0..self.declared.indexes.len() {
            let v1::Table { name, indexes, .. } = &self.declared;
            let [from, to] = [old, new].map(|row| layout::entry(name, &indexes[at], row?, key));
            if from == to {
                continue;
            }
            if let Some(entry) = from {
                self.write(scope, &entry, None)?;
            }
            if let Some(row) = new {
                self.add_entry(scope, at, row, key)?;
            }
        }
        Ok(())
    }

    /// Enters `row` into the index at position `at` of the declaration.
    pub(super) fn add_entry(
        &mut self,
        scope: &mut Scope,
        at: usize,
        row: &Row,
        key: &[u8],
    ) -> Result<(), Fault> {
        let index = &self.declared.indexes[at];
        let Some(entry) = layout::entry(&self.declared.name, index, row, key) else {
            return Ok(());
        };
        if index.unique {
            self.effort.reads += 1;
            if scope.get(&Key::new(&self.space, &entry))?.is_some() {
                return Err(self.taken(row, &index.columns).into());
            }
        }
        self.write(scope, &entry, Some(key))
    }

    fn taken(&self, row: &Row, columns: &[String]) -> Error {
        let values = named_values(row, columns);
        self.blame(Error::conflict(format!("another row has {values}, which must be unique")))
    }

    /// Notes that the stored row `old` is gone.
    fn forget(&mut self, scope: &mut Scope, old: &Row) -> Result<(), Fault> {
        if self.declared.check_row(old).is_ok() {
            return Ok(());
        }
        self.recount(scope, |count| count.misfits = count.misfits.saturating_sub(1))
    }

    pub(super) fn recount(
        &mut self,
        scope: &mut Scope,
        change: impl FnOnce(&mut v1::TableCount),
    ) -> Result<(), Fault> {
        let mut count = self.count(scope)?;
        change(&mut count);
        self.write(scope, &layout::count(&self.declared.name), Some(&count.encode_to_vec()))
    }

    pub(super) fn write(
        &mut self,
        scope: &mut Scope,
        key: &[u8],
        value: Option<&[u8]>,
    ) -> Result<(), Fault> {
        self.effort.writes += 1;
        self.effort.written_bytes += (key.len() + value.map_or(0, <[u8]>::len)) as u64;
        let key = Key::new(&self.space, key);
        match value {
            Some(value) => Ok(scope.put(key, value)?),
            None => Ok(scope.delete(key)?),
        }
    }
}

/// Some columns of `row`, for a message.
pub(super) fn named_values(row: &Row, columns: &[String]) -> String {
    let values = layout::values(row, columns).map(|value| {
        String::from_utf8_lossy(&json::canonical_value("value", value).unwrap_or_default())
            .into_owned()
    });
    let pairs = columns.iter().zip(values).map(|(name, value)| format!("{name} {value}"));
    Vec::from_iter(pairs).join(", ")
}
