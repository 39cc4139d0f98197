//! Stores codes and spares sealed with the realm keys, so that the log offers nothing to test a guess against.

use super::SignIns;
use althing_context::records::{self, Record};
use althing_operations::Freshness;
use althing_protocol::Result;
use althing_realm::kv;

pub(super) struct Unsealed<T> {
    pub(super) path: String,
    pub(super) revision: u64,
    pub(super) record: T,
}

impl SignIns {
    /// Lists the records below `prefix`. An unreadable one opens nothing, like a missing one.
    pub(super) async fn list<T: Record>(&self, prefix: &'static str) -> Result<Vec<Unsealed<T>>> {
        let listed = self.capsules.inspect(Freshness::Local, move |capsules, view| {
            let mut found = Vec::new();
            for name in records::names(view, prefix, usize::MAX)? {
                let path = format!("{prefix}{name}");
                let Some(stored) = kv::get(view, &path)? else { continue };
                let plain = capsules.unseal_value(view, &path, &stored.value)?;
                if let Some(record) = plain.and_then(|plain| records::decode::<T>(&plain).ok()) {
                    found.push(Unsealed { path, revision: stored.modify, record });
                }
            }
            Ok(found)
        });
        listed.await
    }

    pub(super) async fn seal<T: Record>(&self, path: &str, record: &T) -> Result<Vec<u8>> {
        self.capsules.seal_bytes(path, &records::encode(record)?).await
    }
}
