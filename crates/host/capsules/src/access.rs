//! Grants required for capsule operations.

use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::Realm;

pub(crate) use althing_context::access::SEAL;
pub use althing_context::access::{need, write_need};
pub(crate) use althing_protocol::capsules::GET_RAW;

/// Permission to put a capsule without its `on-write` transforms.
pub(crate) const PUT_RAW: &str = "put_raw";

/// Returns whether the caller may use `method` at `path`, according to this node's local grants.
pub(crate) fn may(context: &Context, method: &str, path: &str) -> bool {
    context.may(&need(method, path))
}

/// Checks that the caller may prepare a write. This needs a grant, since it uses disk space before anything is signed.
pub(crate) async fn allow_preparing(
    realm: &Realm,
    context: &Context,
    method: &str,
    path: &str,
) -> Result<()> {
    if may(context, SEAL, path) {
        return Ok(());
    }
    // For reserved paths, replace the usual error, whose suggested grant would defeat the reservation.
    context.allow(&need(method, path)).await.map_err(|error| match realm.privacy() {
        Ok(privacy) if privacy.is_reserved(&need(SEAL, path)) => {
            error.at("if another key signs the write, a grant for sys/seal on this path is enough; otherwise")
        }
        _ => error,
    })
}
