//! Submits writes in the name of the node.

use crate::store::{Write, transactions};
use althing_protocol::{Error, Result, SecretKey, limits, v1};
use althing_realm::Realm;
use prost::Message;

/// Transactions of one entry, in bytes: the envelope around them has room, too.
const ENTRY_BYTES_MAX: usize = limits::ENVELOPE_BYTES_MAX - (64 << 10);

/// Writes all of `writes`, in as few entries as there is room for.
///
/// # Errors
/// `conflict` when a key is not what a write depends on; else what the realm says. Some may be written.
pub(crate) async fn submit(realm: &Realm, secret: &SecretKey, writes: Vec<Write>) -> Result<()> {
    let (mut entry, mut bytes) = (Vec::new(), 0);
    for transaction in transactions(writes) {
        let size = transaction.args.len();
        if bytes + size > ENTRY_BYTES_MAX || entry.len() == limits::BATCH_PAYLOADS_MAX {
            submit_entry(realm, secret, std::mem::take(&mut entry)).await?;
            bytes = 0;
        }
        bytes += size;
        entry.push(transaction);
    }
    submit_entry(realm, secret, entry).await
}

async fn submit_entry(
    realm: &Realm,
    secret: &SecretKey,
    transactions: Vec<v1::Instruction>,
) -> Result<()> {
    if transactions.is_empty() {
        return Ok(());
    }
    realm.submit_as(secret, transactions).await?.iter().try_for_each(check)
}

pub(crate) fn check(outcome: &v1::Outcome) -> Result<()> {
    let output = match &outcome.result {
        Some(v1::outcome::Result::Failure(failure)) => return Err(failure.into()),
        Some(v1::outcome::Result::Output(output)) => output.as_slice(),
        None => &[],
    };
    match v1::TxnResult::decode(output) {
        Ok(result) if result.succeeded => Ok(()),
        Ok(_) => Err(Error::conflict(
            "history: was changed meanwhile; only one node may record under one name",
        )),
        Err(error) => Err(Error::internal(format!("output of entry {}: {error}", outcome.index))),
    }
}
