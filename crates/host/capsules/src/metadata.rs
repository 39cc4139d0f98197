//! Changes a file's metadata without making a new version of it.

use crate::{Attributes, Capsules, Found, correction::touch_attached};
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::Freshness;
use std::sync::Arc;

impl Capsules {
    /// Sets one metadata field of `found`. Its sidecars stay up to date.
    ///
    /// # Errors
    /// `denied`; `invalid` if the metadata is full; `conflict` if the file has changed since it was found.
    pub async fn set_metadata(
        self: &Arc<Self>,
        context: &Context,
        mut found: Found,
        name: String,
        value: String,
    ) -> Result<()> {
        let metadata = &mut found.record.details.metadata;
        if metadata.get(&name) == Some(&value) {
            return Ok(());
        }
        metadata.insert(name, value);
        Attributes { metadata: metadata.clone(), ..Attributes::default() }.check()?;
        let prepared = self
            .inspect(Freshness::Local, move |_, view| Ok((touch_attached(view, &found)?, found)));
        let (attached, found) = prepared.await?;
        let change = self.rewrite(context, found).await?.and(attached);
        self.commit(context, change).await.map(drop)
    }
}
