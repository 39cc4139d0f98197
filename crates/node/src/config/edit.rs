//! Edits one line of a hand-maintained TOML file, preserving all other lines and comments.

use super::{DEFAULT_FILE, section_off};
use althing_protocol::{Error, Result};
use toml::de::DeTable;

/// Returns `text` with the matching key in `section` replaced by `line`. A comment like `# key = 1` unsets the key.
pub(crate) fn with_line(text: &str, section: &str, line: &str) -> Result<String> {
    let (name, _) = line.trim_start_matches("# ").split_once(" = ").unwrap_or_default();
    let root = DeTable::parse(text).map_err(|error| Error::invalid(error.to_string()))?;
    let keys = section.split('.').try_fold(root.as_ref(), |it, at| it.get(at)?.as_ref().as_table());
    let changed = match keys.and_then(|keys| keys.get_key_value(name)) {
        Some((key, value)) => [&text[..key.span().start], line, &text[value.span().end..]].concat(),
        None if line.starts_with('#') => text.to_owned(),
        None => with_new_key(text, section, name, line),
    };
    let refusal = format!(
        "{section}.{name}: is not on a simple line of its own in the file; change it with an editor"
    );
    if DeTable::parse(&changed).is_ok() { Ok(changed) } else { Err(Error::invalid(refusal)) }
}

/// Adds a key in place of its commented-out default, to keep it next to its documentation.
fn with_new_key(text: &str, section: &str, name: &str, line: &str) -> String {
    let header = format!("[{section}]");
    let comment = format!("# {name} = ");
    let mut lines: Vec<_> = text.split('\n').collect();
    let on = lines.iter().position(|it| it.trim_start().starts_with(&header));
    let Some(at) = on.or(lines.iter().position(|it| section_off(it) == Some(section))) else {
        return format!("{text}\n{header}\n{line}\n");
    };
    lines[at] = lines[at].trim_start_matches("# ");
    // A commented-out section also ends the previous one, because two sections may have keys with the same name.
    let is_inside = |it: &&&str| !it.starts_with('[') && section_off(it).is_none();
    let is_default = |it: &&str| it.starts_with(&comment) && DEFAULT_FILE.contains(*it);
    match lines[at + 1..].iter().take_while(is_inside).position(is_default) {
        Some(below) => lines[at + 1 + below] = line,
        None => lines.insert(at + 1, line),
    }
    lines.join("\n")
}

/// Comments out the header of `section` if it has no keys and is off by default. A bare `[worker]` starts a worker.
pub(crate) fn without_empty_section(text: &str, section: &str) -> String {
    let is_optional = DEFAULT_FILE.lines().any(|line| section_off(line) == Some(section));
    let root = toml::from_str::<toml::Table>(text).unwrap_or_default();
    let keys = root.get(section).and_then(toml::Value::as_table);
    if is_optional && keys.is_some_and(toml::Table::is_empty) {
        text.replace(&format!("\n[{section}]"), &format!("\n# [{section}]"))
    } else {
        text.to_owned()
    }
}
