//! Args and outputs of `sys/leases.*`.

use super::sys::{decode, txn, txn_result};
use althing_operations::sys::ShownLease;
use althing_protocol::v1;
use serde_json::{Value, json};

/// The args of a method; `None` if they cannot be read.
pub(super) fn args(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        "leases.acquire" => decode(
            bytes,
            |args: v1::LeaseAcquire| json!({"name": args.name, "ttl_us": args.ttl_us, "note": args.note}),
        ),
        "leases.renew" | "leases.release" => {
            decode(bytes, |args: v1::LeaseHeld| json!({"name": args.name, "fence": args.fence}))
        }
        "leases.txn" => decode(bytes, |args: v1::LeaseTxn| {
            let txn = args.txn.map(txn);
            json!({"name": args.name, "fence": args.fence, "bind": args.bind, "txn": txn})
        }),
        _ => None,
    }
}

/// The output of a method; `None` if it cannot be read.
pub(super) fn output(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        "leases.acquire" | "leases.renew" => {
            decode(bytes, |lease: v1::NamedLease| json!(ShownLease::from(lease)))
        }
        "leases.txn" => decode(bytes, txn_result),
        _ => None,
    }
}
