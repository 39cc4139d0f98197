//! The input of a placement program.

use crate::{SIZE_LABEL, record::Record};
use althing_context::json;
use data_encoding::BASE64_NOPAD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Maximum compressed size of the placement inputs in a record. Every put writes them to the log.
const RECORDED_BYTES_MAX: usize = 4 << 10;
/// Maximum uncompressed size of the recorded placement inputs.
const UNPACKED_BYTES_MAX: usize = 256 << 10;
const ZSTD_LEVEL: i32 = 1;

/// Label values by name.
pub type Labels = BTreeMap<String, String>;

/// The input of a placement program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Facts {
    /// The capsule to place.
    pub capsule: CapsuleFacts,
    /// The members that offer chunk storage.
    pub nodes: Vec<NodeFacts>,
    /// The policy's `placement.args`.
    pub args: Labels,
}

/// A capsule, as a placement program sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CapsuleFacts {
    /// The path.
    pub path: String,
    /// Size in bytes. During a put, this is the declared size, or else the number of bytes buffered so far.
    pub size: u64,
    /// The media type.
    pub content_type: String,
    /// The metadata.
    pub labels: Labels,
    /// Reads on all nodes in the last day.
    pub reads_a_day: u32,
}

/// A member that offers chunk storage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeFacts {
    /// The id of the member.
    pub id: u64,
    /// The labels of the member.
    pub labels: Labels,
    /// Free space, in coarse steps. A member with 0 is full.
    pub free_bytes: u64,
    /// Whether the member has been offline long enough to be considered lost.
    pub is_absent: bool,
}

impl NodeFacts {
    pub(super) fn size_bytes(&self) -> Option<u64> {
        self.labels.get(SIZE_LABEL)?.parse().ok()
    }
}

impl CapsuleFacts {
    /// Builds the placement inputs for `record` at `path`.
    pub(crate) fn of(path: &str, record: &Record, reads_a_day: u32) -> Self {
        Self {
            path: path.to_owned(),
            size: record.size(),
            content_type: record.details.content_type.clone(),
            labels: record.details.metadata.clone(),
            reads_a_day,
        }
    }
}

/// Placement inputs as stored in a record: compressed JSON in base64. Only `explain` decodes them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Recorded(String);

impl Recorded {
    /// Encodes `facts`, or returns `None` if they are too large for a record.
    pub(crate) fn of(facts: &Facts) -> Option<Self> {
        let text = Some(json::encode(facts)).filter(|text| text.len() <= UNPACKED_BYTES_MAX)?;
        let packed = zstd::bulk::compress(&text, ZSTD_LEVEL).ok()?;
        (packed.len() <= RECORDED_BYTES_MAX).then(|| Self(BASE64_NOPAD.encode(&packed)))
    }

    pub(crate) fn open(&self) -> Option<Facts> {
        let packed = BASE64_NOPAD.decode(self.0.as_bytes()).ok()?;
        serde_json::from_slice(&zstd::bulk::decompress(&packed, UNPACKED_BYTES_MAX).ok()?).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn facts(labels: Labels) -> Facts {
        let node = |id| NodeFacts {
            id,
            labels: [("capsules".into(), "keeps".into()), ("room".into(), format!("{id}"))].into(),
            free_bytes: 1 << 37,
            is_absent: false,
        };
        let capsule = CapsuleFacts { path: "/films/a.mp4".into(), labels, ..Default::default() };
        Facts { capsule, nodes: (1..=6).map(node).collect(), args: Labels::new() }
    }

    #[test]
    fn facts_for_six_nodes_are_compact_and_round_trip() {
        let recorded = Recorded::of(&facts(Labels::new())).unwrap();
        assert!(recorded.0.len() < 400, "{}", recorded.0.len());
        assert_eq!(recorded.open(), Some(facts(Labels::new())));
    }

    #[test]
    fn oversized_facts_are_not_recorded() {
        let noise: Vec<u8> = (0..RECORDED_BYTES_MAX).map(|_| rand::random()).collect();
        for value in [BASE64_NOPAD.encode(&noise), "a".repeat(UNPACKED_BYTES_MAX)] {
            assert_eq!(Recorded::of(&facts([("note".into(), value)].into())), None);
        }
    }
}
