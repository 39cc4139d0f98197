//! The types of `wit/placement/world.wit`.

use wasmtime::component::{ComponentType, Lift, Lower};

/// The type of `decide`, as [`signature`](crate::signature) writes it.
pub(crate) const DECIDE: &str = "func(record { \
    capsule: record { path: string, size: u64, content-type: string, \
    labels: list<record { name: string, value: string }>, reads-a-day: u32 }, \
    nodes: list<record { id: u64, labels: list<record { name: string, value: string }>, \
    free-bytes: u64, is-absent: bool }>, \
    args: list<record { name: string, value: string }> }) \
    -> result<record { \
    scheme: variant { replicate(u8), erasure(record { data: u8, parity: u8 }) }, \
    require: list<record { name: string, value: string }>, \
    avoid: list<record { name: string, value: string }>, \
    spread-by: option<string>, \
    compression: option<enum { none, zstd, lz4 }>, \
    encryption: option<enum { none, aes, chacha }> }, string>";

/// A name with a value.
#[derive(Clone, Debug, PartialEq, Eq, ComponentType, Lift, Lower)]
#[component(record)]
pub struct Label {
    /// Like `room`.
    pub name: String,
    /// Like `cellar`.
    pub value: String,
}

/// The capsule that is to be placed.
#[derive(Clone, Debug, Default, PartialEq, Eq, ComponentType, Lower)]
#[component(record)]
pub struct Capsule {
    /// Its path.
    pub path: String,
    /// Its size in bytes.
    pub size: u64,
    /// Its media type.
    #[component(name = "content-type")]
    pub content_type: String,
    /// Its metadata.
    pub labels: Vec<Label>,
    /// Reads on all nodes in the last day.
    #[component(name = "reads-a-day")]
    pub reads_a_day: u32,
}

/// A member that offers to keep chunks.
#[derive(Clone, Debug, Default, PartialEq, Eq, ComponentType, Lower)]
#[component(record)]
pub struct Node {
    /// The id of the member.
    pub id: u64,
    /// Its labels.
    pub labels: Vec<Label>,
    /// Free space, in coarse steps.
    #[component(name = "free-bytes")]
    pub free_bytes: u64,
    /// Whether the node has been away for so long that it counts as gone.
    #[component(name = "is-absent")]
    pub is_absent: bool,
}

/// The whole input of a placement program.
#[derive(Clone, Debug, Default, PartialEq, Eq, ComponentType, Lower)]
#[component(record)]
pub struct Facts {
    /// The capsule.
    pub capsule: Capsule,
    /// The members that offer to keep chunks.
    pub nodes: Vec<Node>,
    /// The `args` of `placement` in the policy.
    pub args: Vec<Label>,
}

/// Any `data` of the `data + parity` shards give the bytes back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ComponentType, Lift)]
#[component(record)]
pub struct Stripe {
    /// Shards of data.
    pub data: u8,
    /// Shards of parity.
    pub parity: u8,
}

/// How the bytes survive the loss of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ComponentType, Lift)]
#[component(variant)]
pub enum Scheme {
    /// So many whole copies, each on a node of its own.
    #[component(name = "replicate")]
    Replicate(u8),
    /// Shards, each on a node of its own.
    #[component(name = "erasure")]
    Erasure(Stripe),
}

/// How chunks are compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ComponentType, Lift)]
#[component(enum)]
#[repr(u8)]
pub enum Compression {
    /// Not at all.
    #[component(name = "none")]
    None,
    /// With Zstandard.
    #[component(name = "zstd")]
    Zstd,
    /// With LZ4.
    #[component(name = "lz4")]
    Lz4,
}

/// How chunks are encrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ComponentType, Lift)]
#[component(enum)]
#[repr(u8)]
pub enum Encryption {
    /// Not at all.
    #[component(name = "none")]
    None,
    /// With AES-256-GCM.
    #[component(name = "aes")]
    Aes,
    /// With ChaCha20-Poly1305.
    #[component(name = "chacha")]
    Chacha,
}

/// The answer of a placement program. The sandbox does not check whether the cluster can follow it.
#[derive(Clone, Debug, PartialEq, Eq, ComponentType, Lift)]
#[component(record)]
pub struct Decision {
    /// Copies or shards.
    pub scheme: Scheme,
    /// Only nodes with all of these labels.
    pub require: Vec<Label>,
    /// No node with any of these labels.
    pub avoid: Vec<Label>,
    /// If present, no two of the nodes have the same value of this label.
    #[component(name = "spread-by")]
    pub spread_by: Option<String>,
    /// If absent, the policy decides.
    pub compression: Option<Compression>,
    /// If absent, the policy decides.
    pub encryption: Option<Encryption>,
}
