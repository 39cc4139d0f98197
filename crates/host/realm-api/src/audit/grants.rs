//! Looks up grants by id, even after they are revoked.

use crate::operations::{
    admin::Grant,
    audit::{AuditGrant, AuditRecord},
};
use althing_machine::genesis_grants;
use althing_protocol::{Kind, Result, SYS, decode, v1};
use althing_realm::{Realm, blocking_with};
use prost::Message;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Looks up the grants that `records` refer to, skipping any that this node can no longer find.
pub(super) async fn grants_named(
    realm: &Arc<Realm>,
    records: &[AuditRecord],
) -> Result<Vec<AuditGrant>> {
    let ids = records.iter().flat_map(|record| record.grants.iter().flatten().copied());
    let ids: BTreeSet<u64> = ids.collect();
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let held = blocking_with(realm, |realm| realm.grant_list(&realm.local_view())).await?;
    let mut held = BTreeMap::from_iter(held);
    let genesis: v1::Genesis = decode("genesis", &realm.genesis())?;
    let mut founded = BTreeMap::from_iter(genesis_grants(&genesis)?);
    let mut named = Vec::new();
    for id in ids {
        let revoked = !held.contains_key(&id);
        let grant = match held.remove(&id).or_else(|| founded.remove(&id)) {
            Some(grant) => Some(grant),
            None => grant_in_log(realm, id).await?,
        };
        named.extend(grant.map(|grant| AuditGrant { grant: Grant::new(id, grant), revoked }));
    }
    Ok(named)
}

/// Finds a grant in the log. Its id encodes the index and position of the instruction that created it.
async fn grant_in_log(realm: &Realm, id: u64) -> Result<Option<v1::Grant>> {
    let index = id >> 8;
    let position = usize::from(id as u8);
    let entries = match realm.entries(index, 1, usize::MAX).await {
        Err(error) if error.kind == Kind::NotFound => return Ok(None),
        entries => entries?,
    };
    let Some(item) = entries.first() else { return Ok(None) };
    let Some((_, batch)) = item.signed()? else { return Ok(None) };
    let instruction = batch.instructions.get(position);
    let giving = instruction.filter(|one| one.program_id == SYS && one.method == "grant");
    Ok(giving.and_then(|one| v1::Grant::decode(one.args.as_slice()).ok()))
}
