//! Checks that released inputs stay valid and that outputs keep their fields.

use super::released;
use crate::common::{
    TestNode,
    schema::{Fact, facts},
};
use serde_json::{Value, json};

/// Lists the breaking changes from schema `then` to schema `now`. `part` is `input` or `output`.
fn breaks(part: &str, then: &Value, now: &Value) -> Vec<String> {
    let then = facts(then, then);
    let now = facts(now, now);
    let is_input = part == "input";
    let lost = then.difference(&now).filter(|fact| match fact.keyword.as_str() {
        "type" | "enum" => true,
        "required" => !is_input,
        _ => false,
    });
    let gained = now.difference(&then).filter(|fact| {
        let before: Vec<_> = then.iter().filter(|old| old.path == fact.path).collect();
        // Constraints on a newly added field are not breaking.
        !before.is_empty() && if is_input { narrows(fact, &before) } else { fact.keyword == "type" }
    });
    let lost = lost.map(|fact| format!("{part} lost {fact:?}"));
    lost.chain(gained.map(|fact| format!("{part} gained {fact:?}"))).collect()
}

/// Returns whether the new constraint `fact` rejects a value that `before` allowed.
fn narrows(fact: &Fact, before: &[&Fact]) -> bool {
    let old = before.iter().find(|old| old.keyword == fact.keyword);
    let number = |fact: &Fact| fact.value.parse::<f64>().unwrap();
    match fact.keyword.as_str() {
        "type" | "description" | "default" => false,
        "enum" => old.is_none(),
        "format" => !fact.value.contains("64"),
        "minimum" | "minItems" | "minLength" => old.is_none_or(|old| number(fact) > number(old)),
        "maximum" | "maxItems" | "maxLength" => old.is_none_or(|old| number(fact) < number(old)),
        _ => true,
    }
}

#[tokio::test]
async fn operation_inputs_and_outputs_stay_compatible() {
    let listed = TestNode::start().await.get("/v1/operations").await.json();
    let listed = listed["operations"].as_array().unwrap();
    let mut broken = Vec::new();
    for line in released("operations.jsonl").lines() {
        let then: Value = serde_json::from_str(line).unwrap();
        let name = &then["name"];
        // The binary adds the installer's operations, so `crates/cli/tests/commands/releases.rs` checks those.
        if ["action:package.install.v1", "query:package.status.v1"].iter().any(|it| name == it) {
            continue;
        }
        let now = listed.iter().find(|now| now["name"] == *name);
        let now = now.unwrap_or_else(|| panic!("{name}: is gone"));
        for part in ["input", "output"] {
            let found = breaks(part, &then[part], &now[part]);
            broken.extend(found.iter().map(|found| format!("{name}: {found}")));
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn only_incompatible_schema_changes_count_as_breaking() {
    let list = |item: Value| json!({"type": "array", "items": item});
    let with = |field: Value| json!({"type": "object", "properties": {"a": field}});
    let needing = |field| json!({"type": "object", "properties": {"a": field}, "required": ["a"]});
    let up_to = |maximum: u32| json!({"type": "integer", "maximum": maximum});
    let one_of = |values: &[&str]| json!({"type": "string", "enum": values});
    let text = || json!({"type": "string"});
    // `expected` holds whether the change breaks an input and an output, respectively.
    for (then, now, expected) in [
        (list(with(text())), list(json!({"type": "object"})), [true, true]),
        (json!({"type": "object"}), with(up_to(1)), [false, false]),
        (with(text()), with(up_to(1)), [true, true]),
        (with(text()), needing(text()), [true, false]),
        (needing(text()), with(text()), [false, true]),
        (text(), json!({"type": ["string", "null"]}), [false, true]),
        (up_to(2), up_to(1), [true, false]),
        (up_to(1), up_to(2), [false, false]),
        (text(), one_of(&["a"]), [true, false]),
        (one_of(&["a"]), one_of(&["a", "b"]), [false, false]),
        (one_of(&["a", "b"]), one_of(&["a"]), [true, true]),
    ] {
        let found = ["input", "output"].map(|part| !breaks(part, &then, &now).is_empty());
        assert_eq!(found, expected, "{then} becomes {now}");
    }
}
