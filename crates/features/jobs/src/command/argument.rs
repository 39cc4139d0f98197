//! The typed arguments of a command. Their values come from the log, so the worker trusts none of them.

use althing_operations::text::on_one_line;
use althing_protocol::{Error, Result};
use regex_lite::Regex;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Number, Value, json};
use std::{cmp::Ordering, collections::BTreeMap};

/// One argument that a job may give to a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Argument {
    /// The type of the value.
    #[serde(rename = "type")]
    pub kind: ArgumentType,
    /// A one-line description for the job type catalogue.
    pub description: Option<String>,
    /// The default value. Without one, the argument is required.
    pub default: Option<Value>,
    /// The minimum value. Defaults to 0.
    pub min: Option<Number>,
    /// The maximum value.
    pub max: Option<Number>,
    /// The allowed values. They come from the owner, so options and paths are permitted.
    pub choices: Option<Vec<Value>>,
    /// A regular expression that the whole string must match, replacing the default character allowlist.
    pub pattern: Option<String>,
}

/// The type of an [`Argument`], as JSON Schema names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ArgumentType {
    /// A string.
    String,
    /// A whole number.
    Integer,
    /// Any number.
    Number,
    /// `true` or `false`.
    Boolean,
}

impl Argument {
    /// Checks the owner's declaration.
    pub(super) fn check(&self) -> Result<()> {
        let has_range = self.min.is_some() || self.max.is_some();
        let has_pattern = self.pattern.is_some();
        let fault = if has_range && self.lowest().is_none() {
            "`min` and `max` apply only to numbers without `choices`; leave them out"
        } else if has_pattern && (self.kind != ArgumentType::String || self.choices.is_some()) {
            "`pattern` applies only to strings without `choices`; leave it out"
        } else if self.max.as_ref().is_some_and(|max| self.check_number(max).is_err()) {
            "max is below min, which is 0 by default; correct one of them"
        } else if self.choices.as_ref().is_some_and(Vec::is_empty) {
            "choices is empty; list the allowed values"
        } else {
            self.regex()?;
            let mut own = self.default.iter().chain(self.choices.iter().flatten());
            return own.try_for_each(|value| self.text_of(value).map(drop));
        };
        Err(Error::invalid(fault))
    }

    /// Whether negative numbers are allowed, so the value could start with `-`.
    pub(super) fn may_be_negative(&self) -> bool {
        self.lowest().is_some_and(|lowest| compare(&lowest, &0.into()).is_lt())
    }

    fn lowest(&self) -> Option<Number> {
        let is_number = matches!(self.kind, ArgumentType::Integer | ArgumentType::Number);
        (is_number && self.choices.is_none()).then(|| self.min.clone().unwrap_or(0.into()))
    }

    fn regex(&self) -> Result<Option<Regex>> {
        // Also compile the bare pattern, to reject ones like `a)|(b` that would escape the anchors.
        let whole = |pattern| Regex::new(pattern).and_then(|_| Regex::new(&anchored(pattern)));
        let regex = self.pattern.as_deref().map(whole).transpose();
        regex.map_err(|error| Error::invalid(format!("pattern: {error}")))
    }

    fn text_of(&self, value: &Value) -> Result<String> {
        let text = match (self.kind, value) {
            (ArgumentType::String, Value::String(text)) => Ok(text.clone()),
            (ArgumentType::Boolean, Value::Bool(flag)) => Ok(flag.to_string()),
            (ArgumentType::Number, Value::Number(number)) => Ok(digits(number)),
            (ArgumentType::Integer, Value::Number(number)) if !digits(number).contains('.') => {
                Ok(digits(number))
            }
            _ => Err(Error::invalid(format!("give a value of the type {}", json!(self.kind)))),
        };
        let checked = text.and_then(|text| self.check_value(value).map(|()| text));
        checked.map_err(|error| {
            let shown = on_one_line(&value.to_string(), 60);
            Error::invalid(format!("{shown} is not allowed; {}", error.message))
        })
    }

    fn check_value(&self, value: &Value) -> Result<()> {
        let is_same = |choice: &Value| match (choice, value) {
            (Value::Number(choice), Value::Number(value)) => compare(choice, value).is_eq(),
            _ => choice == value,
        };
        match (&self.choices, value) {
            (Some(choices), _) if !choices.iter().any(is_same) => {
                Err(Error::invalid(format!("give one of {}", json!(choices))))
            }
            (None, Value::String(text)) => self.check_text(text),
            (None, Value::Number(number)) => self.check_number(number),
            _ => Ok(()),
        }
    }

    fn check_number(&self, number: &Number) -> Result<()> {
        if let Some(min) = self.lowest().filter(|min| compare(number, min).is_lt()) {
            return Err(Error::invalid(format!("give at least {min}")));
        }
        match self.max.as_ref().filter(|max| compare(number, max).is_gt()) {
            Some(max) => Err(Error::invalid(format!("give at most {max}"))),
            None => Ok(()),
        }
    }

    /// Rejects strings that programs treat specially, such as `-x`, `+x`, `@file`, `|program`, `/path` and `scheme:`.
    fn check_text(&self, text: &str) -> Result<()> {
        // Allow all non-ASCII characters: special syntax is ASCII, and many languages need marks that are not letters.
        let is_plain = |c: char| !c.is_ascii() || c.is_alphanumeric() || " _-.,".contains(c);
        let remedy = match self.regex()? {
            _ if !text.starts_with(char::is_alphanumeric) => {
                "begin with a letter or a digit".into()
            }
            _ if text.contains("..") || text.ends_with("/.") || text.contains(char::is_control) => {
                "leave out control characters, `..` and a trailing `/.`".into()
            }
            Some(regex) if !regex.is_match(text) => format!("give text that matches {regex}"),
            None if !text.chars().all(is_plain) => "use letters, digits, spaces and _ - . ,".into(),
            _ => return Ok(()),
        };
        Err(Error::invalid(remedy))
    }

    fn schema(&self) -> Value {
        let fields = [
            ("type", json!(self.kind)),
            ("description", json!(self.description)),
            ("default", json!(self.default)),
            ("minimum", json!(self.lowest())),
            ("maximum", json!(self.max)),
            ("enum", json!(self.choices)),
            ("pattern", json!(self.pattern.as_deref().map(anchored))),
        ];
        fields.into_iter().filter(|(_, value)| !value.is_null()).collect()
    }
}

fn anchored(pattern: &str) -> String {
    format!("^(?:{pattern})$")
}

/// Formats a number without an exponent, normalising -0 to 0.
fn digits(number: &Number) -> String {
    match number.as_f64() {
        Some(float) if number.is_f64() => (float + 0.0).to_string(),
        _ => number.to_string(),
    }
}

fn compare(one: &Number, other: &Number) -> Ordering {
    match one.as_i128().zip(other.as_i128()) {
        Some((one, other)) => one.cmp(&other),
        None => one.as_f64().partial_cmp(&other.as_f64()).unwrap_or(Ordering::Less),
    }
}

/// The JSON Schema of a job's arguments.
pub(super) fn schema(all: &BTreeMap<String, Argument>) -> Value {
    let properties: Value = all.iter().map(|(name, one)| (name, one.schema())).collect();
    let required = all.iter().filter(|(_, one)| one.default.is_none()).map(|(name, _)| name);
    json!({
        "type": "object", "properties": properties, "required": Vec::from_iter(required),
        "additionalProperties": false,
    })
}

/// Validates the JSON object `given` and returns each declared argument as a string.
pub(super) fn texts(
    all: &BTreeMap<String, Argument>,
    given: &str,
) -> Result<BTreeMap<String, String>> {
    let given: Map<String, Value> =
        serde_json::from_str(if given.is_empty() { "{}" } else { given })
            .map_err(|error| Error::invalid(format!("arguments: {error}; give a JSON object")))?;
    if let Some(name) = given.keys().find(|name| !all.contains_key(*name)) {
        let name = on_one_line(name, 60);
        let known: Vec<_> = all.keys().collect();
        return Err(Error::invalid(format!(
            "argument {name}: is unknown; the arguments are {known:?}"
        )));
    }
    let text = |(name, argument): (&String, &Argument)| {
        let value = given.get(name).or(argument.default.as_ref());
        let value = value.ok_or_else(|| Error::invalid("is missing; see `althing job types`"));
        let text = value.and_then(|value| argument.text_of(value));
        Ok((name.clone(), text.map_err(|error| error.at(format!("argument {name}")))?))
    };
    all.iter().map(text).collect()
}
