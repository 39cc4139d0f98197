//! Derives tool names from operation names, since clients reject dots and colons.

use althing_operations::{Descriptor, OperationKind};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// An assistant must not choose its own tools, or create URLs or passwords that open files or apps to any holder.
const WITHHELD: [&str; 6] =
    ["mcp_", "download_", "app_open", "app_sign_out", "hook_create", "password_"];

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
    named.filter(|(name, _)| !WITHHELD.iter().any(|start| name.starts_with(start))).collect()
}

/// Returns the base tool name. Versions after v1 keep their suffix, as in `kv_get_v2`.
fn short(operation: &Descriptor) -> String {
    let name = operation.name.split_once(':').map_or(&*operation.name, |(_, name)| name);
    name.strip_suffix(".v1").unwrap_or(name).replace('.', "_")
}
