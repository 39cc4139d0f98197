//! A model in the realm: a capsule for each of its files.

use crate::model::Model;
use althing_capsules::{Capsules, collect};
use althing_protocol::Result;
use althing_realm::{Freshness, kv};
use bytes::Bytes;
use std::sync::Arc;

impl Model {
    /// Whether the realm has all files.
    ///
    /// # Errors
    /// `unavailable` when the state cannot be as fresh as `read`.
    pub async fn is_installed(
        &'static self,
        capsules: &Arc<Capsules>,
        read: Freshness,
    ) -> Result<bool> {
        let look = capsules.look(read, move |_, view| {
            let has = |file| kv::get(view, &self.path(file)).map(|stored| stored.is_some());
            self.files.iter().try_fold(true, |all, file| Ok(all && has(file)?))
        });
        look.await
    }

    /// The bytes of the files, in their order. If this node lacks chunks, other members send them.
    ///
    /// # Errors
    /// `conflict` when the model is not installed, and the errors of a read.
    pub async fn load(&self, capsules: &Arc<Capsules>) -> Result<Vec<Bytes>> {
        let mut files = Vec::new();
        for file in &self.files {
            let body = capsules.kept(&self.path(file), Freshness::Local).await?;
            let body = body.ok_or_else(|| self.missing())?;
            files.push(collect(file.name, body, file.size as usize).await?.into());
        }
        Ok(files)
    }
}
