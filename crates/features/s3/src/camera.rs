//! In a camera folder, each S3 key is a sync client: it sees what it has sent, as if nothing had left.

use crate::{attributes, functions::Call, place::Place, refusal::Answer};
use althing_capsules::{
    Capsule, Found,
    camera::{Seen, Sent, SyncClient, is_transient},
    need,
};
use althing_protocol::{Error, Result};
use futures::FutureExt;
use s3s::dto;
use std::collections::BTreeMap;

pub(crate) fn client(call: &Call) -> SyncClient {
    SyncClient::new(&call.context, None)
}

/// Passes on the `outcome` of receiving an upload, and notes a failure.
pub(crate) async fn noting_failure<T>(call: &Call, place: &Place, outcome: Result<T>) -> Result<T> {
    if outcome.is_err() {
        call.capsules.note_failed_upload(&client(call), &place.path).boxed().await;
    }
    outcome
}

async fn seen(call: &Call, place: &Place) -> Result<Seen> {
    if !call.capsules.is_in_camera_folder(&place.path)? {
        return Ok(Seen::Actual);
    }
    call.capsules.seen_by_client(&client(call), &place.path).boxed().await
}

/// Refuses a delete by version id, with which sync tools empty a folder of a versioned bucket. It would remove a photo,
/// or bring one back by removing its delete marker.
pub(crate) async fn guard_version_delete(call: &Call, place: &Place) -> Result<()> {
    let path = &place.path;
    if path.ends_with('/') || is_transient(path) || !call.capsules.is_in_camera_folder(path)? {
        return Ok(());
    }
    call.context.allow(&need("delete", path)).await?;
    Err(Error::denied(format!(
        "file {path} is in a camera folder, where sync tools delete no versions; use the page or `althing file rm`"
    )))
}

fn etag(sent: &Capsule) -> Option<dto::ETag> {
    sent.result.as_ref().map(|measure| dto::ETag::Strong(measure.etag.clone()))
}

/// Opens the file that the caller has sent to `place`, which may have another name. Returns `None` if it has sent none.
pub(crate) async fn open(call: &Call, place: &Place) -> Result<Option<Found>> {
    let Some(file) = seen(call, place).await?.into_file(&place.path)? else { return Ok(None) };
    let opened = call.capsules.open(&call.context, file.path(), place.is_raw).await?;
    if opened.show(&call.context).revision != file.show(&call.context).revision {
        return Err(Error::unavailable(format!("file {} has just changed; try again", place.path)));
    }
    Ok(Some(opened))
}

/// Answers a HEAD from the caller's receipt, if it has one.
pub(crate) async fn head(call: &Call, place: &Place) -> Result<Option<dto::HeadObjectOutput>> {
    let Seen::Sent(sent) = seen(call, place).await? else { return Ok(None) };
    attributes::add_response_headers(&sent.capsule, &call.extensions);
    let headers = attributes::headers(&sent.capsule);
    Ok(Some(dto::HeadObjectOutput {
        content_length: Some(sent.capsule.size as i64),
        content_type: headers.content_type,
        e_tag: etag(&sent.capsule),
        last_modified: headers.last_modified,
        metadata: headers.metadata,
        ..Default::default()
    }))
}

/// Handles a copy that concerns only a receipt: a new file time, or a new name for an upload that has no file of its own.
pub(crate) async fn copy(
    call: &Call,
    source: &dto::CopySource,
    to: &Place,
    metadata: Option<&BTreeMap<String, String>>,
) -> Answer<Option<dto::CopyObjectOutput>> {
    let dto::CopySource::Bucket { bucket, key, version_id: None } = source else { return Ok(None) };
    if !call.capsules.is_in_camera_folder(&to.path)? {
        return Ok(None);
    }
    let from = Place::resolve(call, bucket, key).await?;
    let Seen::Sent(sent) = seen(call, &from).await? else { return Ok(None) };
    let Sent { capsule, file, .. } = *sent;
    if file.is_some() && from.path != to.path && !is_transient(&from.path) {
        return Ok(None);
    }
    if !call.capsules.copy_receipt(&client(call), &from.path, &to.path, metadata.cloned()).await? {
        return Ok(None);
    }
    let result = dto::CopyObjectResult {
        e_tag: etag(&capsule),
        last_modified: Some(attributes::timestamp(capsule.modified_us)),
        ..Default::default()
    };
    Ok(Some(dto::CopyObjectOutput { copy_object_result: Some(result), ..Default::default() }))
}
