//! Bucket versioning and object versions. Old versions are stored in the trash.

use crate::{
    functions::Call,
    place::Place,
    refusal::{Answer, Refusal},
};
use althing_capsules::{Found, VersionId, Versioning};
use althing_operations::Freshness;
use althing_protocol::{Kind, Result};
use hyper::{HeaderMap, header::HeaderValue};
use s3s::S3ErrorCode as Code;

pub(crate) fn parse(id: &str) -> Answer<VersionId> {
    id.parse().map_err(|_| {
        Refusal::argument("version id: is malformed; use one from a listing of versions")
    })
}

/// The versioning state of the bucket that contains `path`.
pub(crate) async fn state(call: &Call, path: &str) -> Result<Option<Versioning>> {
    let name = path.split('/').nth(1).unwrap_or_default().to_owned();
    call.capsules.inspect(Freshness::Local, move |_, view| Versioning::of_folder(view, &name)).await
}

/// Opens the version `id`, or the current object if there is no `id`.
pub(crate) async fn open(call: &Call, place: &Place, id: Option<&str>) -> Answer<Found> {
    match id {
        Some(id) => open_by_id(call, place, parse(id)?).await,
        None => open_current(call, place).await,
    }
}

async fn open_by_id(call: &Call, place: &Place, id: VersionId) -> Answer<Found> {
    let path = &place.path;
    let version = call.capsules.open_version(&call.context, path, Some(id), place.is_raw).await?;
    let Some(version) = version else {
        let message = format!("capsule {path}: has no version {id}; list its versions");
        return Err(Refusal::new(Code::NoSuchVersion, message));
    };
    version.found.ok_or_else(|| {
        let message =
            format!("capsule {path}: version {id} is a delete marker; choose another version");
        with_marker_headers(Refusal::new(Code::MethodNotAllowed, message), version.id)
    })
}

async fn open_current(call: &Call, place: &Place) -> Answer<Found> {
    let Call { capsules, context, .. } = call;
    let path = &place.path;
    let not_found = match capsules.open(context, path, place.is_raw).await {
        Err(error) if error.kind == Kind::NotFound => Refusal::from(error),
        opened => return Ok(opened?),
    };
    if state(call, path).await?.is_none() {
        return Err(not_found);
    }
    // Under versioning, the response must say whether the newest version is a delete marker.
    let Some(newest) = capsules.open_version(context, path, None, place.is_raw).await? else {
        return Err(not_found);
    };
    match newest.found {
        None => Err(with_marker_headers(not_found, newest.id)),
        Some(found) if found.is_old() => Err(not_found),
        // The object was written between the two reads.
        Some(found) => Ok(found),
    }
}

/// Adds the response headers that identify the delete marker `id`.
fn with_marker_headers(mut refusal: Refusal, id: VersionId) -> Refusal {
    let mut headers = HeaderMap::new();
    headers.insert("content-type", HeaderValue::from_static("application/xml"));
    headers.insert("x-amz-delete-marker", HeaderValue::from_static("true"));
    if let Ok(id) = id.to_string().try_into() {
        headers.insert("x-amz-version-id", id);
    }
    refusal.headers = Some(Box::new(headers));
    refusal
}

/// Returns the `x-amz-version-id` for a read, or `None` if the bucket never had versioning.
pub(crate) async fn id_of(call: &Call, place: &Place, found: &Found) -> Answer<Option<String>> {
    let has_id = !found.version_id().is_null()
        || (!found.is_unversioned && state(call, &place.path).await?.is_some());
    Ok(has_id.then(|| found.version_id().to_string()))
}
