//! Settings by their keys, like `http.listen`, as flags, variables and `althing config` name them.

use super::{Settings, edit};
use althing_protocol::{Error, Result};
use serde::Deserialize;

/// Returns a key's section prefix, such as `http.` for `http.listen`.
fn section_of(key: &str) -> &str {
    key.split_inclusive('.').next().unwrap_or_default()
}

/// Returns every known `section.key` with its default.
pub(super) fn defaults() -> Result<toml::Table> {
    flat(&Settings { worker: Some(Default::default()), ..Settings::default() })
}

/// Returns a key's default value, or an error if the key is unknown.
pub(super) fn default_of(name: &str) -> Result<toml::Value> {
    let mut known = defaults()?;
    if known.keys().any(|key| key.starts_with(section_of(name))) {
        known.retain(|key, _| key.starts_with(section_of(name)));
    }
    known.remove(name).ok_or_else(|| {
        let known = known.keys().cloned().collect::<Vec<_>>().join(", ");
        Error::invalid(format!("setting {name}: unknown; valid settings are {known}"))
    })
}

/// Splits a map entry key like `node.labels.name` into `node.labels` and `name`. Other keys are returned unsplit.
pub(super) fn split_entry(key: &str) -> (&str, Option<&str>) {
    let split = key.match_indices('.').nth(1).map(|(at, _)| (&key[..at], Some(&key[at + 1..])));
    split.filter(|(map, _)| default_of(map).is_ok_and(|it| it.is_table())).unwrap_or((key, None))
}

/// Parses `text` as the new value for `key`. If `key` is a map entry, returns an updated copy of that map from `table`.
fn new_value(table: &toml::Table, key: &str, text: Option<&str>) -> Option<toml::Value> {
    let (key, Some(entry)) = split_entry(key) else { return text.map(|text| value_of(key, text)) };
    let old = key.split('.').try_fold(table, |it, name| it.get(name)?.as_table());
    let mut map = old.cloned().unwrap_or_default();
    let quoted = format!("{key}.{}", toml::Value::from(entry));
    match text {
        Some(text) => map.insert(entry.to_owned(), value_of(&quoted, text)),
        None => map.remove(entry),
    };
    (!map.is_empty()).then(|| map.into())
}

/// Flattens `settings` into a table keyed by `section.key`.
pub(super) fn flat(settings: &Settings) -> Result<toml::Table> {
    let sections = toml::Table::try_from(settings)
        .map_err(|error| Error::internal(format!("settings: {error}")))?;
    let mut all = toml::Table::new();
    for (section, keys) in &sections {
        let keys = keys.as_table().into_iter().flatten();
        all.extend(keys.map(|(name, value)| (format!("{section}.{name}"), value.clone())));
    }
    Ok(all)
}

pub(crate) fn variable(key: &str) -> String {
    format!("ALTHING_{}", key.replace('.', "_")).to_uppercase()
}

pub(super) fn key_of_variable<'a>(
    known: &'a toml::Table,
    name: &str,
) -> Result<Option<&'a String>> {
    let found = known.keys().find(|key| variable(key) == name);
    let section = known.keys().filter(|key| name.starts_with(&variable(section_of(key))));
    let section = Vec::from_iter(section.map(|key| variable(key)));
    if found.is_some() || section.is_empty() {
        return Ok(found);
    }
    Err(Error::invalid(format!(
        "variable {name}: unknown; valid variables are {}",
        section.join(", ")
    )))
}

/// Sets one key, and checks that its section still deserialises.
pub(super) fn set(table: &mut toml::Table, key: &str, value: &str, origin: &str) -> Result<()> {
    let (section, name) = split_entry(key).0.split_once('.').unwrap_or_default();
    let value = new_value(table, key, Some(value));
    let keys = table.entry(section).or_insert_with(|| toml::Table::new().into()).as_table_mut();
    let keys =
        keys.ok_or_else(|| Error::invalid(format!("{origin}: {section} is not a section")))?;
    keys.extend(value.map(|value| (name.to_owned(), value)));
    let read = Settings::deserialize(table.clone());
    read.map(drop).map_err(|error| Error::invalid(format!("{origin}: {error}")))
}

/// Returns `text` with `key` set to `value`. `None` replaces the key with its commented-out default.
pub(crate) fn with_setting(text: &str, key: &str, value: Option<&str>) -> Result<String> {
    let (setting, _) = split_entry(key);
    let default = default_of(setting)?;
    let (section, name) = setting.split_once('.').unwrap_or_default();
    let table = toml::from_str(text).map_err(|error| Error::invalid(error.to_string()))?;
    let line = new_value(&table, key, value).map(|value| format!("{name} = {value}"));
    edit::with_line(text, section, &line.unwrap_or_else(|| format!("# {name} = {default}")))
}

/// Parses `text` as a value for `key`. Strings may be unquoted, whether they are invalid TOML like `127.0.0.1:3000` or
/// valid TOML like `03:00`.
fn value_of(key: &str, text: &str) -> toml::Value {
    let parsed = toml::from_str::<toml::Table>(&format!("value = {text}")).ok();
    let value = parsed.and_then(|mut parsed| parsed.remove("value")).unwrap_or_else(|| text.into());
    let fits = |it: &toml::Value| toml::from_str::<Settings>(&format!("{key} = {it}")).is_ok();
    if !fits(&value) && fits(&text.into()) { text.into() } else { value }
}
