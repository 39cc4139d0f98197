//! Typed operation names.

use crate::{edit::PARTIAL, schema::input_schema};
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::Value;
use std::{fmt, marker::PhantomData};

/// Names an operation that takes `I` and returns `O`. The node and its callers share one constant of this type, so a
/// wrong name or field does not compile.
pub struct Op<I, O> {
    name: &'static str,
    types: PhantomData<fn(I) -> O>,
}

impl<I, O> Op<I, O> {
    /// Creates a typed handle from a name like `query:kv.get.v1`.
    pub const fn new(name: &'static str) -> Self {
        Self { name, types: PhantomData }
    }

    /// Returns the operation's registered name.
    pub const fn name(self) -> &'static str {
        self.name
    }

    /// Serialises `input`, omitting default-valued fields because older nodes reject unknown fields.
    ///
    /// # Errors
    /// `invalid` if a value cannot be represented in JSON, such as a non-UTF-8 path.
    pub fn encode(self, input: &I) -> Result<Value>
    where
        I: Serialize + JsonSchema,
    {
        without_defaults(self.name, serde_json::to_value(input), input_schema::<I>().as_value())
    }

    /// Deserialises a node's response.
    ///
    /// # Errors
    /// `internal` if the response does not match `O`.
    pub fn decode(self, answer: &Value) -> Result<O>
    where
        O: DeserializeOwned,
    {
        O::deserialize(answer).map_err(|error| unknown_shape(self.name, &error))
    }
}

impl<I, O> Clone for Op<I, O> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<I, O> Copy for Op<I, O> {}

impl<I, O> fmt::Display for Op<I, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl<I, O> fmt::Debug for Op<I, O> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

/// Allows a plain string for operations that have no Rust caller and so need no constant.
impl<I, O> From<&'static str> for Op<I, O> {
    fn from(name: &'static str) -> Self {
        Self::new(name)
    }
}

fn unknown_shape(operation: &str, error: &serde_json::Error) -> Error {
    Error::internal(format!(
        "answer to {operation}: has an unexpected format ({error}); use the version of althing that \
         the node runs"
    ))
}

fn without_defaults(name: &str, input: serde_json::Result<Value>, schema: &Value) -> Result<Value> {
    let mut input = input.map_err(|error| Error::invalid(format!("input of {name}: {error}")))?;
    drop_defaults(&mut input, schema);
    Ok(input)
}

fn drop_defaults(value: &mut Value, schema: &Value) {
    match value {
        Value::Array(items) => {
            items.iter_mut().for_each(|item| drop_defaults(item, &schema["items"]));
        }
        Value::Object(fields) if schema.get(PARTIAL).is_none() => fields.retain(|name, value| {
            let field = &schema["properties"][name];
            // An untyped field accepts any JSON, so `null` is a real value there.
            let is_typed = ["type", "enum", "anyOf"].iter().any(|key| field.get(key).is_some());
            let is_default = match field.get("default") {
                Some(default) => default == value && (is_typed || !value.is_null()),
                None => is_typed && value.is_null(),
            };
            let is_required =
                schema["required"].as_array().is_some_and(|it| it.iter().any(|it| it == name));
            drop_defaults(value, field);
            is_required || !is_default
        }),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;
    use serde_json::json;

    #[derive(Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    struct Input {
        key: String,
        limit: Option<u64>,
        #[serde(default)]
        force: bool,
        #[serde(default = "yes")]
        wait: bool,
        #[serde(
            default,
            deserialize_with = "crate::present",
            skip_serializing_if = "Option::is_none"
        )]
        args: Option<Value>,
        #[serde(default)]
        parts: Vec<Part>,
    }

    #[derive(Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
    struct Part {
        size: u64,
        note: Option<String>,
    }

    fn yes() -> bool {
        true
    }

    const OP: Op<Input, Part> = Op::new("action:x.v1");

    #[test]
    fn encoding_omits_defaults_and_round_trips() {
        let args = json!({"force": false, "limit": null});
        for (input, sent) in [
            (Input { wait: true, ..Input::default() }, json!({"key": ""})),
            (
                Input { limit: Some(0), args: Some(Value::Null), ..Input::default() },
                json!({"key": "", "limit": 0, "wait": false, "args": null}),
            ),
            (
                Input {
                    args: Some(args.clone()),
                    parts: vec![Part::default()],
                    ..Input::default()
                },
                json!({"key": "", "wait": false, "args": args, "parts": [{"size": 0}]}),
            ),
        ] {
            assert_eq!(OP.encode(&input).unwrap(), sent);
            assert_eq!(serde_json::from_value::<Input>(sent).unwrap(), input);
        }
    }

    #[test]
    fn null_is_kept_if_the_default_is_not_null() {
        let schema = json!({"properties": {"days": {"type": ["integer", "null"], "default": 7}}});
        let input = json!({"days": null});
        assert_eq!(without_defaults("x", Ok(input.clone()), &schema).unwrap(), input);
    }

    #[test]
    fn mismatched_response_is_an_error() {
        for (json, reason) in [
            (json!({"sise": 7}), "missing field `size`"),
            (json!({"size": "7"}), "expected u64"),
            (json!(null), "invalid type: null"),
        ] {
            let message = OP.decode(&json).unwrap_err().message;
            assert!(message.contains("action:x.v1") && message.contains(reason), "{message}");
        }
    }
}
