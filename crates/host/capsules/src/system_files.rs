//! System files at reserved paths: sidecars, components and models. Policies do not apply to them.

use crate::{Attributes, Body, Capsules, Change, Received, UploadId, WHOLE};
use althing_operations::Context;
use althing_protocol::{Error, Kind, Result};
use althing_realm::Freshness;
use futures::{StreamExt, TryStreamExt, stream};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Bytes that the caller has sent to this node, by HTTP or by `action:capsule.append.v1`.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Upload {
    /// The name that the caller gave the upload.
    pub name: String,
    /// The number of bytes that were sent.
    pub size: u64,
}

/// Wraps `bytes` in a single-item stream.
pub fn body_of(bytes: Vec<u8>) -> Body {
    stream::iter((!bytes.is_empty()).then(|| Ok(bytes.into()))).boxed()
}

/// Reads all of `body`. `name` is used in errors.
///
/// # Errors
/// Any error from `body`; `invalid` as soon as it exceeds `bytes_max`.
pub async fn collect(name: &str, mut body: Body, bytes_max: usize) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    while let Some(piece) = body.try_next().await? {
        if bytes.len() + piece.len() > bytes_max {
            return Err(Error::invalid(format!(
                "{name}: has more than {bytes_max} bytes; use a smaller file"
            )));
        }
        bytes.extend_from_slice(&piece);
    }
    Ok(bytes)
}

impl Capsules {
    /// Finishes the caller's upload to `path` and returns its data.
    ///
    /// # Errors
    /// `conflict` if the declared size differs from what this node received.
    pub async fn uploaded(
        &self,
        context: &Context,
        path: &str,
        upload: &Upload,
    ) -> Result<Received> {
        let id = UploadId::new(context, path, &upload.name)?;
        self.uploads.finish(&id, upload.size).await.inspect(|_| self.uploads.forget(&id))
    }

    /// Passes the bytes of an upload to `work`. The upload is kept after errors that clients retry.
    ///
    /// # Errors
    /// Any error from [`uploaded`](Self::uploaded) or `work`.
    pub async fn with_upload<T, F: Future<Output = Result<T>>>(
        &self,
        context: &Context,
        path: &str,
        upload: &Upload,
        work: impl FnOnce(Received) -> F,
    ) -> Result<T> {
        let id = UploadId::new(context, path, &upload.name)?;
        let done = work(self.uploads.finish(&id, upload.size).await?).await;
        if !matches!(done, Err(Error { kind: Kind::Unavailable | Kind::Exhausted, .. })) {
            self.uploads.forget(&id);
        }
        done
    }

    /// Streams the received data. Its chunks are pinned until `received` is dropped.
    pub fn received_bytes(&self, received: &Received) -> Body {
        self.read_part(&received.content)
    }

    /// Builds a change that stores `received` at the reserved `path`. The data must have been received for a reserved
    /// path.
    ///
    /// # Errors
    /// If encryption fails.
    pub fn keep(&self, received: &Received, path: &str) -> Result<Change> {
        let record = received.record_at(path, Attributes::default());
        let change = Change::default().put(path, record.seal(&received.target.keys, path)?);
        Ok(change.holding(Arc::clone(&received.content.hold)))
    }

    /// Reads the file at a reserved path for internal use, fetching chunks from other members as needed.
    ///
    /// # Errors
    /// When this node lacks the realm keys.
    pub async fn kept(self: &Arc<Self>, path: &str, read: Freshness) -> Result<Option<Body>> {
        Ok(self.records.fetch(read, path).await?.map(|found| found.original(&self.store, WHOLE)))
    }
}
