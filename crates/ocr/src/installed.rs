//! The model in the realm: a capsule for each of its files.

use crate::model::{self, FILES};
use althing_capsules::{Capsules, collect};
use althing_protocol::Result;
use althing_realm::{Freshness, kv};
use bytes::Bytes;
use std::sync::Arc;

pub(crate) async fn is_installed(capsules: &Arc<Capsules>, read: Freshness) -> Result<bool> {
    let look = capsules.look(read, |_, view| {
        FILES.iter().try_fold(true, |all, file| Ok(all && kv::get(view, &file.path())?.is_some()))
    });
    look.await
}

/// The bytes of the files, in their order. If this node lacks chunks, other members send them.
pub(crate) async fn files(capsules: &Arc<Capsules>) -> Result<Vec<Bytes>> {
    let mut files = Vec::new();
    for file in &FILES {
        let body = capsules.kept(&file.path(), Freshness::Local).await?;
        files.push(
            collect(file.name, body.ok_or_else(model::missing)?, file.size as usize).await?.into(),
        );
    }
    Ok(files)
}
