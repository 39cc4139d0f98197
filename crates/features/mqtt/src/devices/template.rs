//! Parses the small subset of Home Assistant templates that an input can represent.

use crate::payload;
use std::collections::BTreeMap;

/// Template filters that can be ignored because they at most round the value. Matched with digits removed.
const FILTERS: [&str; 8] =
    ["float", "float()", "int", "int()", "round", "round()", "is_defined", "default('')"];

/// A template like `{% if value_json.lock %}ON{% else %}OFF{% endif %}`.
pub(super) struct Choice<'a> {
    pub(super) field: String,
    if_true: &'a str,
    if_false: &'a str,
}

impl<'a> Choice<'a> {
    pub(super) fn parse(template: &'a str) -> Option<Self> {
        let parts: Vec<&str> =
            template.split("{%").flat_map(|part| part.split("%}")).map(str::trim).collect();
        let ["", condition, if_true, "else", if_false, "endif", ""] = parts[..] else {
            return None;
        };
        let field = field(&format!("{{{{ {} }}}}", condition.strip_prefix("if ")?))??;
        Some(Self { field, if_true, if_false })
    }

    /// Maps raw field values to numbers, using the values in `words` for the template's two branches.
    pub(super) fn states(&self, words: &BTreeMap<String, f64>) -> Option<BTreeMap<String, f64>> {
        let value = |word: &str| payload::number(word.as_bytes(), None, words).ok().flatten();
        let if_true = value(self.if_true)?;
        let if_false = value(self.if_false)?;
        let states = [("true", if_true), ("1", if_true), ("false", if_false), ("0", if_false)];
        Some(states.into_iter().map(|(word, value)| (word.to_owned(), value)).collect())
    }
}

/// Returns the input field equivalent to `template`, or `None` if the template is unsupported.
pub(super) fn field(template: &str) -> Option<Option<String>> {
    let keys = keys(template)?;
    Some((!keys.is_empty()).then(|| keys.join(".")))
}

/// Returns the key path that `template` selects, or `None` if it does more than select a value.
pub(super) fn keys(template: &str) -> Option<Vec<&str>> {
    let mut parts =
        template.trim().strip_prefix("{{")?.strip_suffix("}}")?.split('|').map(str::trim);
    let value = parts.next()?;
    parts.all(|filter| FILTERS.contains(&&*filter.replace(char::is_numeric, ""))).then_some(())?;
    let mut rest = if value == "value" { "" } else { value.strip_prefix("value_json")? };
    let mut keys = Vec::new();
    while !rest.is_empty() {
        let (key, after) = if let Some(name) = rest.strip_prefix('.') {
            let end = name.find(|sign: char| !sign.is_alphanumeric() && sign != '_');
            name.split_at(end.unwrap_or(name.len()))
        } else {
            let (index, after) = rest.strip_prefix('[')?.split_once(']')?;
            let text = index.strip_prefix(['\'', '"']).and_then(|it| it.strip_suffix(['\'', '"']));
            (text.or(index.parse::<usize>().ok().map(|_| index))?, after)
        };
        keys.push(Some(key).filter(|key| !key.is_empty() && !key.contains(['\'', '"', '\\']))?);
        rest = after;
    }
    Some(keys)
}
