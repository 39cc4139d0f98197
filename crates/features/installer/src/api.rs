//! The installer's operations, with their inputs and outputs.

use althing_operations::{Nothing, Op};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Queues a package for installation.
pub const PACKAGE_INSTALL: Op<PackageInput, Nothing> = Op::new("action:package.install.v1");
/// Shows the queue, and the installations that have failed.
pub const PACKAGE_STATUS: Op<Nothing, Installations> = Op::new("query:package.status.v1");

/// A package that ships with the node's binary.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PackageInput {
    /// A sample program, an extension, a task, a model, or `photo-worker`.
    pub name: String,
}

/// The installations since the node started.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Installations {
    /// Whether the binary includes its packages ready-built. If not, the first build takes minutes.
    pub bundled: bool,
    /// The queued packages. The first one is being installed, and the others are waiting.
    pub open: Vec<String>,
    /// The error of each package whose last installation failed.
    pub failures: BTreeMap<String, String>,
}
