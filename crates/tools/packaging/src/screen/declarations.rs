//! The TypeScript declarations of `/.althing/contract.js`, for one contract.

use serde_json::Value;

/// What is the same for each contract. It uses the types `Calls` and `Queries`.
const FUNCTIONS: &str = include_str!("functions.d.ts");

/// Without a `description`, any method takes any args.
pub(super) fn of(description: Option<&Value>) -> String {
    let methods = |side: &str| {
        let Some(description) = description else { return "Record<string, any>".to_owned() };
        let method = |it: &Value| format!("  {}: {};\n", it["name"], type_of(&it["args"]));
        format!("{{\n{}}}", String::from_iter(list(&description[side]).iter().map(method)))
    };
    format!(
        "// `althing build` writes this file.\n\nexport type Calls = {};\n\nexport type Queries = {};\n\n{FUNCTIONS}",
        methods("calls"),
        methods("queries")
    )
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The type of the values that the JSON schema accepts.
fn type_of(schema: &Value) -> String {
    let constants =
        schema.get("const").into_iter().chain(list(&schema["enum"])).map(Value::to_string);
    let others = list(&schema["anyOf"]).iter().chain(list(&schema["oneOf"])).map(type_of);
    let mut forms = Vec::from_iter(constants.chain(others));
    if forms.is_empty() {
        let kinds = list(&schema["type"]).iter().chain([&schema["type"]]).filter_map(Value::as_str);
        forms.extend(kinds.map(|kind| form(kind, schema)));
    }
    if forms.is_empty() { "unknown".to_owned() } else { forms.join(" | ") }
}

fn form(kind: &str, schema: &Value) -> String {
    match (kind, schema["properties"].as_object()) {
        ("integer", _) => "number".to_owned(),
        ("array", _) => format!("ReadonlyArray<{}>", type_of(&schema["items"])),
        ("object", Some(fields)) if !fields.is_empty() => {
            let field = |(name, schema_of_field): (&String, &Value)| {
                let name = Value::from(name.as_str());
                let mark = if list(&schema["required"]).contains(&name) { "" } else { "?" };
                format!("{name}{mark}: {}", type_of(schema_of_field))
            };
            format!("{{ {} }}", Vec::from_iter(fields.iter().map(field)).join("; "))
        }
        ("object", _) if schema["additionalProperties"] == false => {
            "Record<string, never>".to_owned()
        }
        ("object", _) => format!("Record<string, {}>", type_of(&schema["additionalProperties"])),
        ("boolean" | "null" | "number" | "string", _) => kind.to_owned(),
        _ => "unknown".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_schema_becomes_its_type() {
        let text = json!({"type": "string"});
        for (schema, expected) in [
            (json!({}), "unknown"),
            (json!({"type": ["integer", "null"]}), "number | null"),
            (json!({"type": "string", "enum": ["a", "\""]}), r#""a" | "\"""#),
            (
                json!({"type": "array", "items": {"anyOf": [text, {"type": "null"}]}}),
                "ReadonlyArray<string | null>",
            ),
            (json!({"type": "object", "additionalProperties": text}), "Record<string, string>"),
            (
                json!({"type": "object", "properties": {}, "additionalProperties": false}),
                "Record<string, never>",
            ),
            (
                json!({"type": "object", "properties": {"a": text, "b": text}, "required": ["a"]}),
                r#"{ "a": string; "b"?: string }"#,
            ),
        ] {
            assert_eq!(type_of(&schema), expected);
        }
    }
}
