//! Submits writes on behalf of the node.

use crate::store::{Write, transactions};
use althing_protocol::{Error, Result, SecretKey, limits, v1};
use althing_realm::Realm;
use prost::Message;

/// Maximum size of the transactions in one log entry, with headroom for the envelope.
const ENTRY_BYTES_MAX: usize = limits::ENVELOPE_BYTES_MAX - (64 << 10);

/// Submits `writes` in as few log entries as possible.
///
/// # Errors
/// `conflict` if a write's condition fails; otherwise the realm's error. Some writes may have succeeded.
pub(crate) async fn submit(realm: &Realm, secret: &SecretKey, writes: Vec<Write>) -> Result<()> {
    submit_transactions(realm, secret, transactions(writes)).await
}

/// Like [`submit`], but for writes already packed into transactions.
pub(crate) async fn submit_transactions(
    realm: &Realm,
    secret: &SecretKey,
    transactions: Vec<v1::Instruction>,
) -> Result<()> {
    let mut left = transactions.into_iter().peekable();
    while let Some(first) = left.next() {
        let mut bytes = first.args.len();
        let mut entry = vec![first];
        while entry.len() < limits::BATCH_PAYLOADS_MAX
            && let Some(next) = left.next_if(|next| bytes + next.args.len() <= ENTRY_BYTES_MAX)
        {
            bytes += next.args.len();
            entry.push(next);
        }
        realm.submit_as(secret, entry).await?.iter().try_for_each(check)?;
    }
    Ok(())
}

pub(crate) fn check(outcome: &v1::Outcome) -> Result<()> {
    match v1::TxnResult::decode(outcome.clone().into_output()?.as_slice()) {
        Ok(result) if result.succeeded => Ok(()),
        Ok(_) => Err(Error::conflict(
            "history: was changed by another writer; only one node may record under each name",
        )),
        Err(error) => Err(Error::internal(format!("output of entry {}: {error}", outcome.index))),
    }
}
