//! The JSON schemas of inputs and outputs.

use schemars::{JsonSchema, Schema, SchemaGenerator, generate::SchemaSettings};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;
use std::borrow::Cow;

/// The schema of an input or an output. A node builds it on demand, because all of them would take megabytes.
#[derive(Clone, Debug)]
pub struct TypeSchema(Source);

#[derive(Clone, Debug)]
enum Source {
    Type { inlined: fn() -> Schema, add: fn(&mut SchemaGenerator) -> Schema },
    Received(Schema),
}

impl TypeSchema {
    /// The schema for deserialising `T`.
    pub fn of_input<T: JsonSchema>() -> Self {
        Self(Source::Type { inlined: input_schema::<T>, add: SchemaGenerator::subschema_for::<T> })
    }

    /// The schema for serialising `T`.
    pub fn of_output<T: JsonSchema>() -> Self {
        Self(Source::Type { inlined: output_schema::<T>, add: SchemaGenerator::subschema_for::<T> })
    }

    /// The whole schema, with its references inlined.
    pub fn inlined(&self) -> Schema {
        match &self.0 {
            Source::Type { inlined, .. } => inlined(),
            Source::Received(schema) => schema.clone(),
        }
    }

    /// Adds the type to `generator` and returns a reference to it, so that a document defines each type once.
    pub fn add_to(&self, generator: &mut SchemaGenerator) -> Schema {
        match &self.0 {
            Source::Type { add, .. } => add(generator),
            Source::Received(schema) => schema.clone(),
        }
    }
}

impl Serialize for TypeSchema {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.inlined().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for TypeSchema {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Schema::deserialize(deserializer).map(Source::Received).map(Self)
    }
}

impl JsonSchema for TypeSchema {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        Schema::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        generator.subschema_for::<Schema>()
    }
}

/// The schema for deserialising `T`. References are inlined, so it can be read from top to bottom.
pub fn input_schema<T: JsonSchema>() -> Schema {
    settings().into_generator().into_root_schema_for::<T>()
}

/// The schema for serialising `T`.
fn output_schema<T: JsonSchema>() -> Schema {
    settings().for_serialize().into_generator().into_root_schema_for::<T>()
}

/// Removes a schema's default, which would make the field required in the generated TypeScript client.
pub(crate) fn without_default(schema: &mut Schema) {
    schema.remove("default");
}

/// Rewrites the variants as a plain `enum`. Their doc comments would otherwise produce a `oneOf`, changing the
/// generated clients.
pub(crate) fn plain_enum(schema: &mut Schema) {
    let Some(Value::Array(variants)) = schema.remove("oneOf") else { return };
    schema.insert("type".into(), "string".into());
    schema.insert("enum".into(), variants.iter().map(|it| it["const"].clone()).collect());
}

fn settings() -> SchemaSettings {
    SchemaSettings::draft2020_12().with(|settings| {
        settings.meta_schema = None;
        settings.inline_subschemas = true;
    })
}
