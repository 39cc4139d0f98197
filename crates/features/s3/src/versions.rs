//! Versioning, and the versions of objects. The trash keeps them.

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
        Refusal::argument("version id: has the wrong form; take one from a list of versions")
    })
}

/// The versioning of the bucket that has `path`.
pub(crate) async fn state(call: &Call, path: &str) -> Result<Option<Versioning>> {
    let name = path.split('/').nth(1).unwrap_or_default().to_owned();
    call.capsules.look(Freshness::Local, move |_, view| Versioning::of_folder(view, &name)).await
}

/// The capsule of the version `id`, or else the present one.
pub(crate) async fn open(call: &Call, place: &Place, id: Option<&str>) -> Answer<Found> {
    let (Call { capsules, context, .. }, Place { path, is_raw }) = (call, place);
    let id = id.map(parse).transpose()?;
    let missing = match id {
        Some(id) => Refusal::new(
            Code::NoSuchVersion,
            format!("capsule {path}: has no version {id}; list its versions"),
        ),
        None => match capsules.open(context, path, *is_raw).await {
            Err(error) if error.kind == Kind::NotFound && state(call, path).await?.is_some() => {
                error.into()
            }
            opened => return Ok(opened?),
        },
    };
    let Some(version) = capsules.open_version(context, path, id, *is_raw).await? else {
        return Err(missing);
    };
    let mut refusal = match (version.found, id) {
        (Some(found), None) if found.is_old() => return Err(missing),
        (Some(found), _) => return Ok(found),
        (None, None) => missing,
        (None, Some(id)) => Refusal::new(
            Code::MethodNotAllowed,
            format!("capsule {path}: its version {id} is a delete marker; name another version"),
        ),
    };
    let mut headers = HeaderMap::new();
    headers.insert("content-type", HeaderValue::from_static("application/xml"));
    headers.insert("x-amz-delete-marker", HeaderValue::from_static("true"));
    if let Ok(id) = version.id.to_string().try_into() {
        headers.insert("x-amz-version-id", id);
    }
    refusal.headers = Some(Box::new(headers));
    Err(refusal)
}

/// The `x-amz-version-id` of a read. A bucket that never had versioning names none.
pub(crate) async fn id_of(call: &Call, place: &Place, found: &Found) -> Answer<Option<String>> {
    let is_named = !found.version_id().is_null()
        || (!found.is_unversioned && state(call, &place.path).await?.is_some());
    Ok(is_named.then(|| found.version_id().to_string()))
}
