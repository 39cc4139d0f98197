//! Validates calls and queries against the program's description before signing.
//!
//! The program has the final say: arguments that cannot be checked are sent unchanged.

use super::inline;
use crate::{prelude::*, schema::list as listed};
use althing_node::api::realm::{DescribeInput, PROGRAM_DESCRIBE};
use althing_operations::{api::PROGRAM_CALL, sys::CallInput};
use althing_sdk::schema;
use serde_json::Map;
use std::time::Duration;

/// Timeout for fetching a program's description, which the node serves from memory.
const DESCRIPTION_WAIT: Duration = Duration::from_secs(2);

/// How a method is invoked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum By {
    Call,
    Query,
}

/// For each kind of method: its command, its list in the description, and its name in messages.
const CALL: (&str, &str, &str) = ("call", "calls", "a call");
const QUERY: (&str, &str, &str) = ("query", "queries", "a query");

/// Validates the method and arguments of `call` against the program's description.
pub(super) async fn check(remote: &Remote, by: By, call: &CallInput) -> Result<()> {
    let wanted = DescribeInput { program: call.program.clone() };
    let asked = remote.send(PROGRAM_DESCRIBE, &wanted);
    // Ignore failures: the caller may not have permission to read the description.
    match tokio::time::timeout(DESCRIPTION_WAIT, asked).await {
        Ok(Ok(program)) => {
            compare(&program.description.unwrap_or_default(), by, &PROGRAM_CALL.encode(call)?)
        }
        Ok(Err(_)) | Err(_) => Ok(()),
    }
}

fn compare(description: &Value, by: By, input: &Value) -> Result<()> {
    let program = inline(&input["program"]);
    let method = inline(&input["method"]);
    let ((_, list, one), (command, other, it_is)) =
        if by == By::Call { (CALL, QUERY) } else { (QUERY, CALL) };
    if description.get(list).is_none() {
        return Ok(());
    }
    let find =
        |list| listed(description, list).iter().find(|known| inline(&known["name"]) == method);
    if let Some(known) = find(list) {
        let args = known.get("args").unwrap_or(&Value::Bool(true));
        return compare_args(args, input).map_err(|reason| {
            Error::invalid(format!(
                "args of {method}: {}; `althing describe {program}` shows its arguments",
                printable(&reason)
            ))
        });
    }
    if find(other).is_some() {
        let remedy = format!("althing {command} {program} {method}");
        return Err(Error::invalid(format!("`{method}` is {it_is}: `{remedy}`")));
    }
    Err(Error::invalid(format!(
        "`{method}` is not {one} of {program}; `althing describe {program}` lists its methods"
    )))
}

/// Validates the args against their schema, if they can be inspected.
pub(super) fn compare_args(schema: &Value, input: &Value) -> Result<(), String> {
    let mut args = match input.get("args") {
        Some(Value::Object(args)) => args.clone(),
        None if input.get("args_base64").is_none() => Map::new(),
        // Rust contracts also accept fields as a list, and raw bytes cannot be checked.
        _ => return Ok(()),
    };
    // Skip schemas with `$ref`, because a recursive one could loop forever.
    if schema.to_string().contains("\"$ref\"") || schema::check_schema(schema).is_err() {
        return Ok(());
    }
    // Only the program knows whether a nullable field may be omitted.
    let properties = schema.get("properties").and_then(Value::as_object);
    for (name, rule) in properties.into_iter().flatten() {
        if !args.contains_key(name) && schema::check(rule, &Value::Null).is_ok() {
            args.insert(name.clone(), Value::Null);
        }
    }
    schema::check(schema, &Value::Object(args))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn refusal(by: By, method: &str, more: Value) -> Option<String> {
        let number = json!({"type": "integer", "minimum": 0});
        let args = json!({
            "type": "object", "additionalProperties": false, "required": ["by", "rule"],
            "properties": {"by": number, "rule": {"title": "Rule"}, "old": number},
        });
        let unknown = json!({"type": "object", "propertyNames": {"maxLength": 1}});
        let endless = json!({"$ref": "#"});
        let description = json!({
            "format": 1,
            "calls": [
                {"name": "add", "args": args}, {"name": "say", "args": {"type": "string"}},
                {"name": "odd", "args": unknown}, {"name": "endless", "args": endless},
                {"name": "bare"},
            ],
            "queries": [{"name": "today", "args": {"type": "object"}}],
        });
        let mut input = json!({"program": "doorlog", "method": method});
        input.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        compare(&description, by, &input).err().map(|error| {
            assert_eq!(error.kind, althing_protocol::Kind::Invalid);
            error.message
        })
    }

    #[test]
    fn error_identifies_the_invalid_argument() {
        for (args, why) in [
            (json!({"by": -1, "rule": 1}), "`by`: -1, wants at least 0"),
            (json!({"by": "1"}), "`by`: \"1\", wants integer"),
            (json!({"rule": 1}), "missing field `by`"),
            (json!({"by": 1, "buy": 1}), "unknown field `buy`; there is `by`, `old`, `rule`"),
        ] {
            let told = refusal(By::Call, "add", json!({"args": args})).unwrap();
            let remedy = "`althing describe doorlog` shows its arguments";
            assert_eq!(told, format!("args of add: {why}; {remedy}"));
        }
        assert!(refusal(By::Call, "add", json!({})).unwrap().contains("missing field `by`"));
    }

    #[test]
    fn mixing_up_calls_and_queries_is_rejected() {
        let told = |by, method| refusal(by, method, json!({})).unwrap();
        assert_eq!(told(By::Call, "today"), "`today` is a query: `althing query doorlog today`");
        assert_eq!(told(By::Query, "add"), "`add` is a call: `althing call doorlog add`");
        assert!(
            told(By::Call, "ad").starts_with("`ad` is not a call of doorlog; `althing describe")
        );
    }

    #[test]
    fn uncheckable_arguments_are_left_to_the_program() {
        for (method, more) in [
            ("add", json!({"args": {"by": 1}})),
            ("add", json!({"args": [1, 2]})),
            ("add", json!({"args_base64": "AA=="})),
            ("say", json!({"args": "hello"})),
            ("odd", json!({"args": {"long": 1}})),
            ("endless", json!({"args": {}})),
            ("bare", json!({"args": {"a": 1}})),
        ] {
            assert_eq!(refusal(By::Call, method, more.clone()), None, "{method} {more}");
        }
        let input = json!({"program": "bank", "method": "handle"});
        for description in [json!(null), json!({"message": {}, "state": {}})] {
            assert!(compare(&description, By::Call, &input).is_ok(), "{description}");
        }
    }
}
