//! Requests to placement programs, and their decisions as text.

use althing_sandbox::placement::{Capsule, Decision, Facts, Label, Node, Scheme, Stripe};
use serde::Deserialize;
use std::collections::BTreeMap;

/// The inputs to a decision, as written in a scenario.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Decide {
    pub(crate) program: String,
    path: String,
    #[serde(default)]
    size: u64,
    /// Number of nodes. Ids start at 1.
    #[serde(default)]
    nodes: u64,
    #[serde(default)]
    absent: Vec<u64>,
    #[serde(default)]
    args: BTreeMap<String, String>,
}

impl Decide {
    pub(crate) fn facts(&self) -> Facts {
        let Self { path, size, nodes, absent, args, .. } = self.clone();
        let node = |id| Node { id, labels: vec![], free_bytes: 0, is_absent: absent.contains(&id) };
        Facts {
            capsule: Capsule {
                path,
                size,
                content_type: String::new(),
                labels: vec![],
                reads_a_day: 0,
            },
            nodes: (1..=nodes).map(node).collect(),
            args: args.into_iter().map(|(name, value)| Label { name, value }).collect(),
        }
    }
}

/// Formats all fields of `decision` on one line.
pub(crate) fn shown(decision: &Decision) -> String {
    let Decision { scheme, require, avoid, spread_by, compression, encryption } = decision;
    let mut words = vec![match scheme {
        Scheme::Replicate(copies) => format!("{copies} copies"),
        Scheme::Erasure(Stripe { data, parity }) => format!("{data}+{parity}"),
    }];
    words.extend(require.iter().map(|Label { name, value }| format!("on {name}={value}")));
    words.extend(avoid.iter().map(|Label { name, value }| format!("not on {name}={value}")));
    words.extend(spread_by.iter().map(|name| format!("by {name}")));
    words.extend(compression.map(|it| format!("{it:?}").replace("Compression::", "compression ")));
    words.extend(encryption.map(|it| format!("{it:?}").replace("Encryption::", "encryption ")));
    words.join(", ")
}
