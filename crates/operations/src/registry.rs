//! All operations of a node, by name.

use crate::{Context, Descriptor, Operation, name};
use althing_protocol::Result;
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc};

/// Why a set of operations is not a registry. A defect of the program, found when it starts.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RegistryError {
    /// Two operations have one name.
    #[error("operation {0}: registered twice")]
    Duplicate(String),
    /// The name is not `query:` or `action:`, dotted lower case, and a version; or it says one
    /// kind and the operation is of the other; or it looks like an alias.
    #[error(
        "operation {0:?}: not a valid name for its kind, like query:kv.get.v1 or action:kv.put.v1"
    )]
    Name(String),
    /// Its input accepts unknown fields: a client's typing error would pass in silence.
    #[error("operation {0}: its input accepts unknown fields; add #[serde(deny_unknown_fields)]")]
    UnknownFields(String),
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
    /// When a name is there twice or an operation is malformed.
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
            if descriptor.input.get("additionalProperties") != Some(&Value::Bool(false)) {
                return Err(RegistryError::UnknownFields(own));
            }
            if registry.insert(own.clone(), operation).is_some() {
                return Err(RegistryError::Duplicate(own));
            }
        }
        Ok(Self { operations: registry })
    }

    /// The operation called `name`, or whose alias it is: `action:X.input.v1` is `action:X.v1`.
    ///
    /// # Errors
    /// `not-found`, with up to three names that are near.
    pub fn resolve(&self, name: &str) -> Result<&Operation> {
        self.find(name).ok_or_else(|| {
            name::unknown_operation(name, self.operations.keys().map(String::as_str))
        })
    }

    /// As [`resolve`](Self::resolve), without the costly search for near names.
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

    /// The same descriptors, to keep. Their schemas take megabytes, so they are not copied.
    pub fn shared(&self) -> Vec<Arc<Descriptor>> {
        self.operations.values().map(|operation| Arc::clone(&operation.descriptor)).collect()
    }

    /// Runs the operation called `name`: alias, input, grant, then the operation.
    ///
    /// # Errors
    /// What any of these says.
    pub async fn dispatch(&self, context: Context, name: &str, input: Value) -> Result<Value> {
        self.resolve(name)?.run(context, input).await
    }
}
