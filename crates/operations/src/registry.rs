//! All operations of a node, by name.

use crate::{Context, Descriptor, Operation, Paths, name};
use althing_protocol::Result;
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc};

/// An error in building a registry. It indicates a bug, and is detected at startup.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// Two operations have the same name.
    #[error("operation {0}: registered twice")]
    Duplicate(String),
    /// The name does not consist of `query:` or `action:`, a dotted lowercase part and a version, does not match the
    /// operation's kind, or looks like an alias.
    #[error(
        "operation {0:?}: not a valid name for its kind, like query:kv.get.v1 or action:kv.put.v1"
    )]
    Name(String),
    /// The input accepts unknown fields, so a client's typo would be silently ignored.
    #[error("operation {0}: its input accepts unknown fields; add #[serde(deny_unknown_fields)]")]
    UnknownFields(String),
    /// A declaration of paths names a field that the input does not have.
    #[error("operation {0}: declares a path in the field {1}, which its input lacks")]
    UnknownPath(String, &'static str),
}

/// All operations of a node, by name. Names are unique, inputs refuse unknown fields.
#[derive(Debug)]
pub struct Registry {
    operations: BTreeMap<String, Operation>,
}

impl Registry {
    /// Collects `operations`.
    ///
    /// # Errors
    /// If a name is duplicated or an operation is malformed.
    pub fn new(operations: Vec<Operation>) -> Result<Self, RegistryError> {
        let mut registry = BTreeMap::new();
        for operation in operations {
            let descriptor = operation.descriptor();
            let own = descriptor.name.clone();
            match name::parse(&own) {
                Some((kind, ..))
                    if kind == descriptor.kind && name::without_alias(&own).is_none() => {}
                _ => return Err(RegistryError::Name(own)),
            }
            let input = descriptor.input.inlined();
            if input.get("additionalProperties") != Some(&Value::Bool(false)) {
                return Err(RegistryError::UnknownFields(own));
            }
            let paths = operation.terms().paths;
            let mut declared = paths.iter().flat_map(Paths::outer_fields);
            let fields = &input.as_value()["properties"];
            if let Some(field) = declared.find(|field| fields.get(field).is_none()) {
                return Err(RegistryError::UnknownPath(own, field));
            }
            if registry.insert(own.clone(), operation).is_some() {
                return Err(RegistryError::Duplicate(own));
            }
        }
        Ok(Self { operations: registry })
    }

    /// Looks up an operation by name or alias. `action:X.input.v1` is an alias for `action:X.v1`.
    ///
    /// # Errors
    /// `not-found`, with up to three similar names.
    pub fn resolve(&self, name: &str) -> Result<&Operation> {
        self.find(name).ok_or_else(|| {
            name::unknown_operation(name, self.operations.keys().map(String::as_str))
        })
    }

    /// Like [`resolve`](Self::resolve), without the expensive search for similar names.
    pub fn find(&self, name: &str) -> Option<&Operation> {
        match name::without_alias(name) {
            Some(own) => self.operations.get(&own),
            None => self.operations.get(name),
        }
    }

    /// All descriptors, by name.
    pub fn list(&self) -> impl Iterator<Item = &Descriptor> {
        self.operations.values().map(Operation::descriptor)
    }

    /// All operations, sorted by name.
    pub fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.operations.values()
    }

    /// Shared handles to all descriptors.
    pub fn shared(&self) -> Vec<Arc<Descriptor>> {
        self.operations.values().map(|operation| Arc::clone(&operation.descriptor)).collect()
    }

    /// Resolves `name`, validates the input, checks the grant, and runs the operation.
    ///
    /// # Errors
    /// The error of the first step that fails.
    pub async fn dispatch(&self, context: Context, name: &str, input: Value) -> Result<Value> {
        self.resolve(name)?.run(context, input).await
    }
}
