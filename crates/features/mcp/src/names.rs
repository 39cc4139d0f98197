//! Derives tool names from operation names, since clients reject dots and colons.

use althing_operations::{Descriptor, OperationKind};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Maps tool names to operations.
pub(crate) type Catalog<'a> = BTreeMap<String, &'a Descriptor>;

/// Builds the tool catalogue. A query that shares its name with an action gets a `_read` suffix.
pub(crate) fn catalog(operations: &[Arc<Descriptor>]) -> Catalog<'_> {
    let operations = operations.iter().map(Arc::as_ref);
    let is_action = |operation: &&Descriptor| operation.kind == OperationKind::Action;
    let actions: BTreeSet<_> = operations.clone().filter(is_action).map(short).collect();
    let named = operations.map(|operation| match short(operation) {
        name if !is_action(&operation) && actions.contains(&name) => (name + "_read", operation),
        name => (name, operation),
    });
    // An assistant must not choose its own tools, or create download URLs that give any holder access to files.
    named.filter(|(name, _)| !name.starts_with("mcp_") && !name.starts_with("download_")).collect()
}

/// Returns the base tool name. Versions after v1 keep their suffix, as in `kv_get_v2`.
fn short(operation: &Descriptor) -> String {
    let name = operation.name.split_once(':').map_or(&*operation.name, |(_, name)| name);
    name.strip_suffix(".v1").unwrap_or(name).replace('.', "_")
}
