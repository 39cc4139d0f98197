//! Args and outputs of `sys/leases.*`.

use super::sys::{decode, plain, txn, txn_result};
use althing_operations::sys::ShownLease;
use althing_protocol::v1;
use serde_json::{Value, json};

/// The args of a method; `None` if they cannot be read.
pub(super) fn args(method: &str, bytes: &[u8]) -> Option<Value> {
    match method {
        "leases.acquire" => plain::<v1::LeaseAcquire>(bytes),
        "leases.renew" | "leases.release" => plain::<v1::LeaseHeld>(bytes),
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
