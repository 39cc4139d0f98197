//! Access to installed models, which are stored as one capsule per file.

use crate::{model::Model, reader::interrupted};
use althing_capsules::{Capsules, collect};
use althing_operations::task::spawn_blocking;
use althing_protocol::Result;
use althing_realm::{Freshness, kv};
use bytes::Bytes;
use std::sync::Arc;

impl Model {
    /// Returns whether all the model's files are stored in the realm.
    ///
    /// # Errors
    /// Returns `unavailable` if the freshness in `read` cannot be met.
    pub async fn is_installed(
        &'static self,
        capsules: &Arc<Capsules>,
        read: Freshness,
    ) -> Result<bool> {
        let look = capsules.inspect(read, move |_, view| {
            let has = |file| kv::get(view, &self.path(file)).map(|stored| stored.is_some());
            self.files.iter().try_fold(true, |all, file| Ok(all && has(file)?))
        });
        look.await
    }

    /// Loads the model's files in order, fetching missing chunks from other members.
    ///
    /// # Errors
    /// Returns `conflict` if the model is not installed, `invalid` on a hash mismatch, or any read error.
    pub(crate) async fn load(&'static self, capsules: &Arc<Capsules>) -> Result<Vec<Bytes>> {
        let mut files = Vec::new();
        for file in &self.files {
            let body = capsules.kept(&self.path(file), Freshness::Local).await?;
            let body = body.ok_or_else(|| self.missing())?;
            let bytes = collect(file.name, body, file.size as usize).await?;
            let checked = spawn_blocking(move || self.check(file, &bytes).map(|()| bytes));
            files.push(checked.await.map_err(interrupted)??.into());
        }
        Ok(files)
    }
}
