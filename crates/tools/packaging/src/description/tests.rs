//! Tests of the conversion from a contract's enums to its description.

use super::*;
use serde_json::{Value, json};

/// The description of a contract with these variants, as text.
fn text(calls: &str, queries: &str) -> String {
    let source = format!("enum Call {{ {calls} }}\0enum Query {{ {queries} }}");
    String::from_utf8(Described::read(&source).unwrap().unwrap().json().unwrap()).unwrap()
}

/// The calls of a contract with these variants.
fn calls(variants: &str) -> Value {
    serde_json::from_str::<Value>(&text(variants, "")).unwrap()["calls"].take()
}

/// The schema of an argument of this type.
fn schema(ty: &str) -> Value {
    calls(&format!("A {{ a: {ty} }}"))[0]["args"]["properties"]["a"].take()
}

fn refused(source: &str) -> String {
    Described::read(source).err().unwrap()
}

#[test]
fn a_contract_is_described_in_source_order() {
    let call = r#"
        /// Adds `by` to
        /// the counter.
        ///
        /// Slowly.
        Increment {
            /// Which.
            name: String,
            #[serde(default)] by: u8,
        },"#;
    assert_eq!(
        text(call, "TheSum"),
        r#"{"format":1,"calls":[{"name":"increment","about":"Adds `by` to the counter.\n\nSlowly.","#
            .to_owned()
            + r#""args":{"type":"object","additionalProperties":false,"required":["name"],"properties":{"#
            + r#""name":{"description":"Which.","type":"string"},"#
            + r#""by":{"default":0,"maximum":255,"minimum":0,"type":"integer"}}}}],"#
            + r#""queries":[{"name":"the_sum","#
            + r#""args":{"type":"object","additionalProperties":false,"properties":{}}}]}"#
    );
}

#[test]
fn types_map_to_json_schemas() {
    let text = json!({"type": "string"});
    for (ty, wanted) in [
        ("bool", json!({"type": "boolean"})),
        ("f64", json!({"type": "number"})),
        ("i8", json!({"type": "integer", "minimum": -128, "maximum": 127})),
        ("u64", json!({"type": "integer", "minimum": 0, "maximum": u64::MAX})),
        ("i64", json!({"type": "integer", "minimum": i64::MIN, "maximum": i64::MAX})),
        ("usize", json!({"type": "integer", "minimum": 0, "maximum": u32::MAX})),
        ("u128", json!({"type": "integer", "minimum": 0})),
        ("Box<std::string::String>", text.clone()),
        ("Vec<String>", json!({"type": "array", "items": text})),
        (
            "[bool; 2]",
            json!({"type": "array", "items": {"type": "boolean"}, "minItems": 2, "maxItems": 2}),
        ),
        ("[bool; SIZE]", json!({})),
        (
            "(String, Rule)",
            json!({"type": "array", "prefixItems": [text, {"title": "Rule"}], "minItems": 2, "maxItems": 2}),
        ),
        (
            "std::collections::BTreeMap<String, bool>",
            json!({"type": "object", "additionalProperties": {"type": "boolean"}}),
        ),
        ("HashMap<u8, bool>", json!({"title": "HashMap"})),
        ("Option<String>", json!({"type": ["string", "null"], "default": null})),
        ("Option<Rule>", json!({"anyOf": [{"title": "Rule"}, {"type": "null"}], "default": null})),
        ("rule::Rule", json!({"title": "Rule"})),
        ("own::String", json!({"title": "String"})),
        ("u7", json!({"title": "u7"})),
        ("é", json!({"title": "é"})),
    ] {
        assert_eq!(schema(ty), wanted, "{ty}");
    }
}

#[test]
fn serde_attributes_are_honoured() {
    let args = |fields: &str| calls(&format!("A {{ {fields} }}"))[0]["args"].take();
    let named = args(
        r#"#[serde(rename = "type")] kind: bool, #[serde(skip)] cache: bool, r#in: bool,
        #[serde(default = "one")] by: Rule, #[serde(alias = "old")] new: bool,
        #[serde(rename(serialize = "x", deserialize = "y"))] z: bool, last: Option<bool>"#,
    );
    let names: Vec<&String> = named["properties"].as_object().unwrap().keys().collect();
    assert_eq!(names, ["by", "in", "last", "new", "old", "type", "y"]);
    assert_eq!(named["required"], json!(["type", "in", "y"]), "{named}");
    for unknown in [
        "#[serde(flatten)] rest: Rest",
        r#"a: bool, #[serde(with = "hex")] b: String"#,
        "#[serde(news)] a: bool",
        r#"#[cfg(feature = "a")] a: bool"#,
    ] {
        assert_eq!(args(unknown), json!({}), "{unknown}");
    }
}

#[test]
fn each_name_of_a_variant_becomes_a_method() {
    let calls = calls(
        r#"#[serde(rename = "go")] Start, #[serde(alias = "halt")] Stop, #[serde(skip)] Hidden,
        Say(String), Pair(bool, bool), #[serde(deserialize_with = "read")] Odd { a: bool },
        #[deprecated] ABTest"#,
    );
    let names: Vec<&str> =
        calls.as_array().unwrap().iter().map(|call| call["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["go", "stop", "halt", "say", "pair", "odd", "a_b_test"]);
    assert_eq!(calls[3]["args"], json!({"type": "string"}));
    assert_eq!(calls[4]["args"]["prefixItems"][1], json!({"type": "boolean"}));
    assert_eq!(calls[5]["args"], json!({}));
}

#[test]
fn description_is_omitted_if_methods_cannot_be_determined() {
    assert!(Described::read("\0enum Query {}").unwrap().is_none(), "`methods!` did not make it");
    for (source, why) in [
        ("enum Call { #[cfg(test)] A }\0enum Query {}", "the variant `A` has #[cfg]"),
        ("enum Call { #[serde(other)] A }\0enum Query {}", "the variant `A` has #[serde(other)]"),
        (
            "#[serde(untagged)] enum Call {}\0enum Query {}",
            "the enum `Call` has #[serde(untagged)]",
        ),
    ] {
        assert_eq!(refused(source), why);
    }
    assert!(!refused("enum Call { A(\0enum Query {}").is_empty());
}

#[test]
fn only_the_source_section_is_removed_from_the_module() {
    let rest = r#"(memory 1) (func (export "a")) (@custom "z" "z")"#;
    let plain = wat::parse_str(format!("(module {rest})")).unwrap();
    let custom = r#"(@custom "althing:source" (before first) "text")"#;
    for custom in [custom, &custom.replace("before first", "after last")] {
        let mut module = wat::parse_str(format!("(module {custom} {rest})")).unwrap();
        let (section, text) = source(&module).unwrap();
        module.drain(section);
        assert_eq!((text.as_str(), &module), ("text", &plain));
    }
    assert_eq!(source(&plain), None);
    assert_eq!(source(&plain[..plain.len() - 1]), None);
}

#[test]
fn oversized_description_is_omitted() {
    let component = wat::parse_str("(component)").unwrap();
    let said = std::sync::Arc::new(std::sync::Mutex::new(String::new()));
    let heard = std::sync::Arc::clone(&said);
    let tools = Tools::at("nowhere".into(), move |text| heard.lock().unwrap().push_str(text));
    let attached = |bytes: usize| {
        let mut described = component.clone();
        attach("shop", &tools, &mut described, Some(vec![b' '; bytes]));
        described.len() - component.len()
    };
    assert!(attached(DESCRIPTION_BYTES_MAX) > DESCRIPTION_BYTES_MAX);
    assert_eq!(*said.lock().unwrap(), "");
    assert_eq!(attached(DESCRIPTION_BYTES_MAX + 1), 0);
    assert!(said.lock().unwrap().contains("262145 bytes, and the limit is 262144"));
}

#[test]
fn description_file_is_optional() {
    let made = tempfile::tempdir().unwrap();
    assert_eq!(read(made.path()).unwrap(), None);
    fs::write(made.path().join(FILE), "{}").unwrap();
    assert_eq!(read(made.path()).unwrap(), Some(b"{}".to_vec()));
}
