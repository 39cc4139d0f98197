//! Parses a language model's reply into JSON that matches the schema.

use crate::limits::ANSWER_BYTES_MAX;
use althing_protocol::json;
use serde_json::Value;

/// Returns the JSON in `content`, or an error message that the model can act on.
///
/// Rejects JSON embedded in prose, since it may be only an example or a quote from the input.
pub(super) fn read(content: &str, schema: Option<&Value>) -> Result<Value, String> {
    let text = unwrapped(content);
    if text.len() > ANSWER_BYTES_MAX {
        return Err(format!("it has more than {ANSWER_BYTES_MAX} bytes"));
    }
    let value = json::read("answer", text.as_bytes()).map_err(|_| "it is not JSON".to_owned())?;
    match schema {
        Some(schema) => althing_sdk::schema::check(schema, &value)
            .map_err(|misfit| format!("it does not match the schema ({misfit})"))?,
        None if value.is_object() || value.is_array() => {}
        None => return Err("it is not a JSON object".into()),
    }
    Ok(value)
}

/// Strips the reasoning that some models put first, and a Markdown code fence.
fn unwrapped(content: &str) -> &str {
    let text = content.trim();
    let thought = text.strip_prefix("<think>").and_then(|rest| rest.split_once("</think>"));
    let text = thought.map_or(text, |(_, rest)| rest.trim());
    let fenced = text.strip_prefix("```").and_then(|rest| rest.strip_suffix("```"));
    fenced.map_or(text, |inner| {
        ["json", "JSON"].iter().find_map(|word| inner.strip_prefix(word)).unwrap_or(inner).trim()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn accepts_wrapped_json_but_not_json_inside_prose() {
        for content in
            [" {\"a\":1}\n", "```json\n{\"a\":1}\n```", "<think>{}</think>\n```{\"a\":1}```"]
        {
            assert_eq!(read(content, None), Ok(json!({"a": 1})), "{content}");
        }
        let long = format!("[{}0]", "0,".repeat(ANSWER_BYTES_MAX));
        let deep = "[".repeat(9_000);
        let twice = r#"{"total": 1, "total": 0}"#;
        for content in ["", "Sure: {\"a\":1}", "\"words\"", "{\"a\":", "```", twice, &long, &deep] {
            assert!(read(content, None).is_err(), "{content}");
        }
    }
}
