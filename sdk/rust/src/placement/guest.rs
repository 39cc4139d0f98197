//! WIT bindings used by [`placement!`](crate::placement!).

#![allow(missing_docs, unreachable_pub, unsafe_code, clippy::all, clippy::unwrap_used)]

use crate::placement as plain;

include!("../bindings/placement.rs");

fn labels(labels: Vec<Label>) -> plain::Labels {
    // Avoid `collect`, which would link sorting code into every program.
    let mut map = plain::Labels::new();
    map.extend(labels.into_iter().map(|Label { name, value }| (name, value)));
    map
}

impl From<Facts> for plain::Facts {
    fn from(Facts { capsule, nodes, args }: Facts) -> Self {
        let node = |node: Node| plain::Node {
            id: node.id,
            labels: labels(node.labels),
            free_bytes: node.free_bytes,
            is_absent: node.is_absent,
        };
        let capsule = plain::Capsule {
            path: capsule.path,
            size: capsule.size,
            content_type: capsule.content_type,
            labels: labels(capsule.labels),
            reads_a_day: capsule.reads_a_day,
        };
        Self { capsule, nodes: nodes.into_iter().map(node).collect(), args: labels(args) }
    }
}

impl From<plain::Decision> for Decision {
    fn from(decision: plain::Decision) -> Self {
        let label = |(name, value)| Label { name, value };
        Self {
            scheme: match decision.scheme {
                plain::Scheme::Replicate(copies) => Scheme::Replicate(copies),
                plain::Scheme::Erasure { data, parity } => Scheme::Erasure(Stripe { data, parity }),
            },
            require: decision.require.into_iter().map(label).collect(),
            avoid: decision.avoid.into_iter().map(label).collect(),
            spread_by: decision.spread_by,
            compression: decision.compression.map(|compression| match compression {
                plain::Compression::None => Compression::None,
                plain::Compression::Zstd => Compression::Zstd,
                plain::Compression::Lz4 => Compression::Lz4,
            }),
            encryption: decision.encryption.map(|encryption| match encryption {
                plain::Encryption::None => Encryption::None,
                plain::Encryption::Aes => Encryption::Aes,
                plain::Encryption::Chacha => Encryption::Chacha,
            }),
        }
    }
}
