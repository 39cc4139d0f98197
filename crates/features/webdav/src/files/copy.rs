//! Copies files. As in S3, a copy reads like its source, unless it has other transforms.

use super::Files;
use crate::drive::Drive;
use althing_capsules::{Announced, Attributes, Change, Found, WHOLE};
use althing_protocol::{Error, Result};
use futures::FutureExt;

impl Files {
    /// Merges into an existing folder.
    pub(crate) async fn copy_folder(&self, from: &str, to: &str, replace: bool) -> Result<()> {
        let Drive { capsules, context, .. } = &self.local;
        self.refuse_phone("copy")?;
        let copy = |source: Found| {
            let path = source.path().replacen(from, to, 1);
            let copied = async move {
                self.copy_file(&source, &capsules.resolve(context, &path).await?, replace).await
            };
            copied.boxed()
        };
        self.walk(from, copy).await
    }

    pub(crate) async fn copy_file(&self, source: &Found, to: &str, replace: bool) -> Result<()> {
        let Drive { capsules, context, .. } = &self.drive;
        self.refuse_phone("copy")?;
        let linked = capsules.link_copy(context, source, false, to, None).boxed().await?;
        let is_linked = linked.is_some();
        let change = match linked {
            Some(change) => change,
            None => self.copy_result(source, to).boxed().await?,
        };
        capsules.commit(context, change.expect(to, (!replace).then_some(0))).await?;
        if is_linked && !source.show(context).transforms.is_empty() {
            capsules.mark_copy(source, false).await?;
        }
        Ok(())
    }

    /// Stores the transformed bytes. Clients also move by a copy and a delete, which must not lose the original.
    async fn copy_result(&self, source: &Found, to: &str) -> Result<Change> {
        let Drive { capsules, context, .. } = &self.drive;
        let capsule = source.show(context);
        let measure = capsules.measure(source).await?;
        if !capsules.admit_result_copy(source, &measure, to).await? {
            return Err(Error::denied(format!(
                "file {}: the copy would contain the transformed file instead of the original; ask an owner to copy it",
                capsule.path
            )));
        }
        let content_type = Some(capsule.content_type);
        let attributes = Attributes { content_type, metadata: capsule.metadata, etag: None };
        let announced =
            Announced { size: Some(measure.size), attributes: attributes.clone(), upload: None };
        let body = capsules.read(context, source, WHOLE).await?;
        let received = capsules.receive(context, to, false, announced, body).await?;
        let change = capsules.seal(context, &received, attributes).await?;
        let change = capsules.note_private_copy(context, &source.into(), change).await?;
        Ok(change.expect(&capsule.path, Some(capsule.revision)))
    }
}
