//! Compares actual and expected values.

use serde_json::Value;

/// How much of a value must match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Extent {
    /// The entire value.
    Whole,
    /// Only the listed fields of objects. Lists must still have the same length.
    Part,
}

/// Returns one line for each difference between `expected` and `got`.
pub(super) fn differences(expected: &Value, got: &Value, extent: Extent) -> Vec<String> {
    differences_at("", Some(expected), Some(got), extent)
}

fn differences_at(
    path: &str,
    expected: Option<&Value>,
    got: Option<&Value>,
    extent: Extent,
) -> Vec<String> {
    match (expected, got) {
        (Some(Value::Object(expected)), Some(Value::Object(got))) => {
            let more =
                got.keys().filter(|name| extent == Extent::Whole && !expected.contains_key(*name));
            let field = |name: &String| {
                differences_at(&format!("{path}.{name}"), expected.get(name), got.get(name), extent)
            };
            expected.keys().chain(more).flat_map(field).collect()
        }
        (Some(Value::Array(expected)), Some(Value::Array(got))) => {
            let item = |at: usize| {
                differences_at(&format!("{path}[{at}]"), expected.get(at), got.get(at), extent)
            };
            (0..expected.len().max(got.len())).flat_map(item).collect()
        }
        _ if expected == got => Vec::new(),
        _ => {
            let [expected, got] =
                [expected, got].map(|it| it.map_or("nothing".into(), Value::to_string));
            let path = if path.is_empty() { "answer" } else { path };
            vec![format!("{path}: expected {expected}, got {got}")]
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn check(expected: Value, got: Value, whole: &[&str], part: &[&str]) {
        assert_eq!(differences(&expected, &got, Extent::Whole), whole, "{expected} {got}");
        assert_eq!(differences(&expected, &got, Extent::Part), part, "{expected} {got}");
    }

    #[test]
    fn differences_are_reported_with_their_path() {
        check(json!({"a": [1, {"b": "x"}]}), json!({"a": [1, {"b": "x"}]}), &[], &[]);
        let both = ["answer: expected 1, got \"1\""];
        check(json!(1), json!("1"), &both, &both);
        check(json!({"a": 1}), json!({"a": 1, "b": 2}), &[".b: expected nothing, got 2"], &[]);
        let both = [".a: expected 1, got nothing"];
        check(json!({"a": 1}), json!({}), &both, &both);
        let both = ["[0].n: expected 1, got 2", "[1]: expected nothing, got {\"n\":3}"];
        check(json!([{"n": 1}]), json!([{"n": 2}, {"n": 3}]), &both, &both);
        let both = ["[1]: expected 2, got nothing"];
        check(json!([1, 2]), json!([1]), &both, &both);
    }
}
