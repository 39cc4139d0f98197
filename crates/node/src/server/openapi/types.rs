//! Deduplicates and names the schemas of input and output types.
//!
//! A type keeps its Rust name. If clients send the type, the name ends with `Input`, because the node deserialises a
//! type by different rules than it serialises it. If several types share a name, each is prefixed with the group of its
//! first operation, like `KvPage`. If they still collide, each gets the whole operation name, and finally a number.

use super::{Object, operations::identifier};
use althing_operations::TypeSchema;
use schemars::{SchemaGenerator, generate::SchemaSettings};
use serde_json::{Value, json};
use std::collections::BTreeMap;

const CHOICES: usize = 4;

/// A collection of either input types or output types.
pub(super) struct Types {
    generator: SchemaGenerator,
    ending: &'static str,
    /// Collected types, keyed by the generator's `$ref`.
    found: BTreeMap<String, Type>,
}

struct Type {
    /// Candidate names, in order of preference.
    names: [String; CHOICES],
    schema: Value,
}

impl Types {
    pub(super) fn read() -> Self {
        Self::new(SchemaSettings::draft2020_12(), "/read", "Input")
    }

    pub(super) fn written() -> Self {
        Self::new(SchemaSettings::draft2020_12().for_serialize(), "/written", "")
    }

    fn new(mut settings: SchemaSettings, path: &'static str, ending: &'static str) -> Self {
        settings.definitions_path = path.into();
        Self { generator: settings.into_generator(), ending, found: BTreeMap::new() }
    }

    /// Collects a type of `operation` and its nested types. Returns a provisional reference that [`name`] later
    /// rewrites.
    pub(super) fn add(&mut self, operation: &str, schema: &TypeSchema) -> Value {
        let added = schema.add_to(&mut self.generator).to_value();
        let id = identifier(operation);
        let group = identifier(operation.split([':', '.']).nth(1).unwrap_or(operation));
        for (numbered, schema) in self.generator.take_definitions(true) {
            let reference =
                |name| format!("#{}/{name}", self.generator.settings().definitions_path);
            // Strip the generator's disambiguating suffix, as in `Page2`, because it is not stable.
            let bare = numbered.trim_end_matches(char::is_numeric);
            let own = if self.found.contains_key(&reference(bare)) { bare } else { &numbered };
            let grouped = group.clone() + own.trim_start_matches(&group);
            let names = [own.into(), grouped, id.clone() + own, id.clone() + &numbered]
                .map(|name| format!("{}{}", name.trim_end_matches(self.ending), self.ending));
            self.found.entry(reference(&numbered)).or_insert(Type { names, schema });
        }
        added
    }
}

/// Adds each type to `schemas` under its first unused candidate name, and rewrites all references.
pub(super) fn name(read: Types, written: Types, schemas: &mut Object) {
    let mut unnamed: Vec<_> = read.found.into_iter().chain(written.found).collect();
    let mut names = BTreeMap::new();
    for choice in 0..CHOICES {
        let wanted: Vec<_> = unnamed.iter().map(|(_, it)| it.names[choice].clone()).collect();
        unnamed.retain_mut(|(reference, it)| {
            let name = &it.names[choice];
            let is_taken = schemas.contains_key(name)
                || wanted.iter().filter(|other| *other == name).count() > 1;
            if !is_taken {
                schemas.insert(name.clone(), it.schema.take());
                names.insert(reference.clone(), format!("#/components/schemas/{name}"));
            }
            is_taken
        });
    }
    schemas.values_mut().for_each(|schema| refer(schema, &names));
}

fn refer(schema: &mut Value, names: &BTreeMap<String, String>) {
    match schema {
        Value::Object(fields) => {
            // An enum variant may add its tag field to a referenced type, but client generators ignore siblings of
            // `$ref`.
            if fields.contains_key("properties")
                && let Some(reference) = fields.remove("$ref")
            {
                fields.insert("allOf".into(), json!([{ "$ref": reference }]));
            }
            fields.values_mut().for_each(|field| refer(field, names));
        }
        Value::Array(items) => items.iter_mut().for_each(|item| refer(item, names)),
        Value::String(text) => {
            if let Some(name) = names.get(text) {
                text.clone_from(name);
            }
        }
        _ => {}
    }
}
