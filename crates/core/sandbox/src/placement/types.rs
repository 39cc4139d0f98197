//! The types of `wit/placement/world.wit`.

#![allow(missing_docs, reason = "the types are generated, and the world explains them")]

wasmtime::component::bindgen!({
    path: "../../../wit/placement",
    world: "placement",
    additional_derives: [PartialEq, Eq],
});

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
