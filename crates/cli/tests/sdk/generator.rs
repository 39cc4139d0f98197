//! Generates the SDK's `ops` module from the registry's schemas.

use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Operations that get SDK types, as (name, input type, output type).
const OPERATIONS: &[(&str, &str, &str)] = &[
    ("action:vdfs.create_entry.v1", "CreateEntry", "Changed"),
    ("action:vdfs.update_metadata.v1", "UpdateMetadata", "Changed"),
    ("action:vdfs.move_entry.v1", "MoveEntry", "Changed"),
    ("action:vdfs.delete_entry.v1", "DeleteEntry", "Changed"),
    ("action:vdfs.write_sidecar.v1", "WriteSidecar", "Changed"),
    ("query:vdfs.get_entry.v1", "GetEntry", "Entry"),
    ("query:vdfs.list_entries.v1", "ListEntries", "EntryPage"),
    ("query:vdfs.search.v1", "Search", "EntryPage"),
    ("query:vdfs.read_sidecar.v1", "ReadSidecar", "Piece"),
    ("query:vdfs.list_sidecars.v1", "ListSidecars", "Sidecars"),
    ("query:capsule.read.v1", "ReadCapsule", "Piece"),
    ("action:capsule.append.v1", "Append", "Uploaded"),
    ("action:capsule.put.v1", "PutCapsule", "Concluded"),
    ("query:ai.ocr.v1", "Ocr", "OcrOutput"),
    ("query:kv.get.v1", "KvGet", "KvItem"),
    ("query:kv.list.v1", "KvList", "KvPage"),
    ("action:kv.put.v1", "KvPut", "KvWritten"),
    ("action:kv.delete.v1", "KvDelete", "KvDeleted"),
    ("action:kv.cas.v1", "KvCas", "KvWritten"),
    ("action:jobs.dispatch.v1", "DispatchJob", "JobStatus"),
    ("action:jobs.cancel.v1", "CancelJob", "JobStatus"),
    ("action:jobs.retry.v1", "RetryJob", "JobStatus"),
    ("query:jobs.show.v1", "ShowJob", "Job"),
    ("query:http.request.v1", "HttpQuery", "HttpAnswer"),
    ("action:http.request.v1", "HttpAction", "HttpAnswer"),
    ("action:credentials.store.v1", "StoreCredential", "Concluded"),
    ("action:credentials.delete.v1", "DeleteCredential", "Concluded"),
    ("query:credentials.list.v1", "ListCredentials", "Credentials"),
    ("query:credentials.get.v1", "GetCredential", "CredentialSecret"),
    ("action:mail.fetch.v1", "FetchMail", "FetchedMail"),
    ("query:mail.parse.v1", "ParseMail", "ParsedMail"),
    ("query:ai.classify_text.v1", "ClassifyText", "Classified"),
    ("query:ai.generate_embedding.v1", "GenerateEmbedding", "Embedding"),
    ("query:vdfs.search_similar.v1", "SearchSimilar", "Similar"),
    ("action:vdfs.index_entries.v1", "IndexEntries", "Indexed"),
    ("action:vdfs.set_embeddings.v1", "SetEmbeddings", "Embedded"),
    ("action:events.publish.v1", "Publish", "EventLogged"),
    ("query:events.subscribe.v1", "Subscribe", "EventPage"),
    ("action:alarm.notify.v1", "Notify", "Nothing"),
    ("action:mqtt.publish.v1", "PublishMqtt", "Nothing"),
    ("action:switch.demand.v1", "Demand", "Demanded"),
];

/// Fields omitted from the SDK: client-side signing, since the node signs for extensions, and leases, which extensions
/// cannot use.
const LEFT_OUT: [&str; 5] = ["sign", "unsigned", "lease", "fence", "bind"];

const HEAD: &str = "\
//! Inputs and outputs of operations, for [`Client::send`](super::Client::send).
//!
//! Outputs pass over fields that a later node adds. End an input with `..Default::default()`, because a
//! later SDK may add fields.

// @generated from the registry's schemas: ALTHING_BLESS=1 cargo test --workspace --test sdk

use super::Operation;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use uuid::Uuid;
";

#[derive(Clone, Copy, PartialEq)]
enum Side {
    Input,
    Output,
}

/// Chooses a name for a nested type, since the registry inlines them anonymously.
fn inner_name(side: Side, owner: &str, field: &str) -> &'static str {
    match (side, field) {
        (Side::Output, "attachments") if owner == "ParsedMail" => "MailAttachment",
        (Side::Output, "state") if owner == "Credential" => "CredentialState",
        (Side::Input, "entries") => "EntryEmbedding",
        (Side::Input, "piece") => "MailPiece",
        (Side::Input, "source") => "MailServer",
        (Side::Output, "cc" | "from" | "to") => "Mailbox",
        (Side::Output, "client") => "OauthClient",
        (Side::Output, "credentials") => "Credential",
        (Side::Output, "events") => "Published",
        (Side::Output, "headers") => "MailHeader",
        (Side::Output, "kind") => "CredentialKind",
        (Side::Output, "results") => "SimilarEntry",
        (Side::Output, "unread") => "UnreadEntry",
        (Side::Input, "expected") => "KvExpected",
        (Side::Input, "on_conflict") => "OnConflict",
        (Side::Input, "pages") => "OcrPages",
        (Side::Input, "format") => "WebhookFormat",
        (Side::Input, "state") => "SwitchState",
        (Side::Input, "upload") => "Upload",
        (Side::Output, "attachments") => "OcrAttachment",
        (Side::Output, "box") => "OcrBox",
        (Side::Output, "entries" | "entry") => "Entry",
        (Side::Output, "items") => "KvItem",
        (Side::Output, "lines") => "OcrLine",
        (Side::Output, "pages") => "OcrPage",
        (Side::Output, "progress") => "JobProgress",
        (Side::Output, "sidecars") => "Sidecar",
        (Side::Output, "source") => "OcrSource",
        (Side::Output, "state") => "JobState",
        (Side::Output, "waits") => "JobWait",
        _ => panic!("field {field}: its type has no name; add one to `inner_name`"),
    }
}

/// Generates the module source. `registry` is the output of `query:operation.list.v1`.
pub(crate) fn module(registry: &Value) -> String {
    let mut module = Module { text: HEAD.into(), bodies: BTreeMap::new() };
    for (name, input, output) in OPERATIONS {
        let mut all = registry["operations"].as_array().unwrap().iter();
        let operation = all.find(|operation| operation["name"] == *name).expect(name);
        let summary = format!("/// {}\n", operation["summary"].as_str().unwrap());
        module.define(Side::Input, input, &summary, &operation["input"]);
        module.text += &format!(
            "\nimpl Operation for {input} {{\n    const NAME: &'static str = {name:?};\n    \
             type Output = {output};\n}}\n"
        );
        let schema = &operation["output"];
        module.define(Side::Output, output, &docs("", schema, "output"), schema);
    }
    module.text
}

struct Module {
    text: String,
    /// Types generated so far, by name.
    bodies: BTreeMap<String, String>,
}

impl Module {
    fn define(&mut self, side: Side, name: &str, docs: &str, schema: &Value) {
        let body = match variants(schema) {
            Some(variants) => enumeration(side, name, &variants),
            None => self.structure(side, name, schema),
        };
        match self.bodies.insert(name.into(), body.clone()) {
            Some(earlier) => assert_eq!(earlier, body, "two schemas have the name {name}"),
            None => self.text += &format!("\n{docs}{body}"),
        }
    }

    fn structure(&mut self, side: Side, name: &str, schema: &Value) -> String {
        let mut text =
            "#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]\n".to_owned();
        if side == Side::Input {
            text += "#[serde(deny_unknown_fields)]\n";
        }
        text += &format!("pub struct {name} {{\n");
        let required = schema["required"].as_array().cloned().unwrap_or_default();
        assert!(schema["type"].to_string().contains("object"), "{name}: is not a struct");
        let fields: BTreeMap<_, _> =
            schema["properties"].as_object().into_iter().flatten().collect();
        for (field, schema) in fields {
            if !LEFT_OUT.contains(&field.as_str()) {
                let is_required = required.iter().any(|name| name == field);
                text += &self.field(side, name, field, schema, is_required);
            }
        }
        text + "}\n"
    }

    fn field(
        &mut self,
        side: Side,
        owner: &str,
        field: &str,
        schema: &Value,
        is_required: bool,
    ) -> String {
        let plain = self.type_of(side, owner, field, schema);
        // Rust's default may stand for an absent field only if the node has the same default.
        let default = schema["default"].to_string();
        let (attribute, ty) = if ["0", "false", "\"\"", "[]", "{}"].contains(&default.as_str()) {
            ("    #[serde(default)]\n", plain)
        } else if is_required && !schema["type"].is_array() {
            ("", plain)
        } else {
            (
                "    #[serde(skip_serializing_if = \"Option::is_none\")]\n",
                format!("Option<{plain}>"),
            )
        };
        let raw = if ["box", "type"].contains(&field) { "r#" } else { "" };
        format!("{}{attribute}    pub {raw}{field}: {ty},\n", docs("    ", schema, field))
    }

    fn type_of(&mut self, side: Side, owner: &str, field: &str, schema: &Value) -> String {
        if schema["properties"].is_object() || variants(schema).is_some() {
            let name = inner_name(side, owner, field);
            self.define(side, name, &format!("/// A value of the field `{field}`.\n"), schema);
            return name.into();
        }
        // An optional field has the type `[TYPE, "null"]`.
        let ty = schema["type"].get(0).unwrap_or(&schema["type"]);
        match (ty.as_str(), schema["format"].as_str()) {
            (None, _) if schema["anyOf"].is_null() => "Value".into(),
            (Some("string"), _) if field == "id" => "Uuid".into(),
            (Some("string"), _) => "String".into(),
            (Some("boolean"), _) => "bool".into(),
            (Some("number"), _) => "f64".into(),
            (Some("integer"), Some("int32")) => "i32".into(),
            (Some("integer"), Some("uint16")) => "u16".into(),
            (Some("integer"), Some("uint32")) => "u32".into(),
            (Some("integer"), Some("uint64" | "uint")) => "u64".into(),
            (Some("array"), _) => {
                format!("Vec<{}>", self.type_of(side, owner, field, &schema["items"]))
            }
            (Some("object"), _) => {
                let value = self.type_of(side, owner, field, &schema["additionalProperties"]);
                format!("BTreeMap<String, {value}>")
            }
            _ => panic!("field {field}: `type_of` has no rule for {schema}"),
        }
    }
}

/// Returns an enum's variants. Schemas list documented variants under `oneOf`.
fn variants(schema: &Value) -> Option<Vec<Value>> {
    let plain = schema["enum"].as_array().map(|names| {
        names.iter().filter(|name| name.is_string()).map(|name| json!({"const": name})).collect()
    });
    plain.or_else(|| schema["oneOf"].as_array().cloned())
}

fn enumeration(side: Side, name: &str, variants: &[Value]) -> String {
    let default = if side == Side::Output { "Default, " } else { "" };
    let mut text = format!(
        "#[derive(Clone, Copy, Debug, {default}PartialEq, Eq, Serialize, Deserialize)]\n\
         #[serde(rename_all = \"kebab-case\")]\npub enum {name} {{\n"
    );
    for variant in variants {
        let words = variant["const"].as_str().expect(name).split('-');
        let name: String = words.map(|word| word[..1].to_uppercase() + &word[1..]).collect();
        text += &format!("{}    {name},\n", docs("    ", variant, "value"));
    }
    if side == Side::Output {
        text += "    /// A value that this version of the SDK does not know.\n";
        text += "    #[default]\n    #[serde(other)]\n    Unknown,\n";
    }
    text + "}\n"
}

fn docs(indent: &str, schema: &Value, noun: &str) -> String {
    let fallback = format!("The {noun}.");
    let lines = schema["description"].as_str().unwrap_or(&fallback).lines();
    lines.map(|line| format!("{indent}/// {line}").trim_end().to_owned() + "\n").collect()
}
