//! The steps of a scenario that set up capsules for the contract.

use crate::context::Remote;
use althing_client::{Bytes, Upload};
use althing_protocol::{ProgramId, Result};
use futures::stream;
use serde_json::json;

/// Lets `program` reach every path. The realm holds only the capsules of the scenario.
pub(super) async fn grant(remote: &Remote, program: &ProgramId) -> Result<()> {
    let subject = format!("program:{program}");
    let grant = json!({ "subject": subject, "program": "sys", "method": "get", "prefix": "/" });
    remote.call("action:grant.add.v1", grant).await.map(drop)
}

pub(super) async fn put(remote: &Remote, path: &str, text: &str) -> Result<()> {
    let (upload, bytes) = (Upload::new(path, false), Bytes::from(text.to_owned()));
    let rest = |offset: u64| stream::iter([Ok(bytes.slice(offset as usize..))]);
    let size = remote.client.append(&upload, 0, rest).await?;
    let input = json!({ "path": path, "upload": upload.name, "size": size });
    remote.change("action:capsule.put.v1", input).await.map(drop)
}

pub(super) async fn remove(remote: &Remote, path: &str) -> Result<()> {
    remote.change("action:capsule.remove.v1", json!({ "path": path })).await.map(drop)
}
