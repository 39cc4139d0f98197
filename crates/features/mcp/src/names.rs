//! The names of tools. Clients refuse dots and colons.

use althing_operations::{Descriptor, OperationKind};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The operations by the names of their tools.
pub(crate) type Catalog<'a> = BTreeMap<String, &'a Descriptor>;

/// If a query and an action have one name, the query's tool ends with `_read`.
pub(crate) fn catalog(operations: &[Arc<Descriptor>]) -> Catalog<'_> {
    let operations = operations.iter().map(Arc::as_ref);
    let is_action = |operation: &&Descriptor| operation.kind == OperationKind::Action;
    let actions: BTreeSet<_> = operations.clone().filter(is_action).map(short).collect();
    let named = operations.map(|operation| match short(operation) {
        name if !is_action(&operation) && actions.contains(&name) => (name + "_read", operation),
        name => (name, operation),
    });
    // An assistant must not pick its own tools, or make an address that opens files for whoever gets it.
    named.filter(|(name, _)| !name.starts_with("mcp_") && !name.starts_with("download_")).collect()
}

/// A later version keeps its number: `kv_get_v2`.
fn short(operation: &Descriptor) -> String {
    let name = operation.name.split_once(':').map_or(&*operation.name, |(_, name)| name);
    name.strip_suffix(".v1").unwrap_or(name).replace('.', "_")
}
