//! Deleting objects. As in S3, deleting a missing object succeeds.

use crate::{
    camera,
    conditions::{Conditions, Write},
    copy,
    functions::Call,
    get::Object,
    limits::DELETE_KEYS_MAX,
    place::Place,
    refusal::{Answer, Refusal, except},
    spellings, versions,
};
use althing_capsules::VersionId;
use althing_protocol::Kind;
use futures::{StreamExt, stream};
use s3s::{
    S3ErrorCode as Code,
    dto::{
        self, DeleteObjectInput, DeleteObjectOutput, DeleteObjectsInput, DeleteObjectsOutput,
        DeletedObject, ETag, ObjectIdentifier,
    },
};

/// Number of concurrent deletes. Each is a separate transaction, but they can share a log flush.
const KEYS_AT_ONCE: usize = 16;

/// Deletes the current object. Under versioning, returns the id of the delete marker.
pub(crate) async fn remove(
    call: &Call,
    place: Place,
    conditions: Conditions,
) -> Answer<Option<VersionId>> {
    let Call { capsules, context, .. } = call;
    let mut write = Write::begin(call, place, conditions).await?;
    let Some(path) = capsules.delete_for_client(&camera::client(call), &write.place.path).await?
    else {
        return Ok(None);
    };
    if path != write.place.path {
        let place = Place { path, is_raw: write.place.is_raw, sent: None };
        write = Write::begin(call, place, Conditions::default()).await?;
    }
    let removal = except(Kind::NotFound, capsules.remove(context, &write.place.path).await)?;
    let mut removed = None;
    if let Some(change) = removal {
        copy::guard_delete(call, &write.place).await?;
        let revision = spellings::guard_delete(call, &write.place).await?;
        let change = change.expect(&write.place.path, revision);
        removed = Some(write.commit(call, change).await?);
    }
    Ok(capsules.mark_deleted(context, &write.place.path, removed).await?)
}

/// Deletes the version `id`, or else the current object. Returns the id of the delete marker that this added or removed.
pub(crate) async fn object(
    call: &Call,
    place: Place,
    id: Option<&str>,
    conditions: Conditions,
) -> Answer<Option<VersionId>> {
    let Some(version) = id.map(versions::parse).transpose()? else {
        return remove(call, place, conditions).await;
    };
    // Without versioning, the version `null` is simply the current object.
    if version.is_null() && versions::state(call, &place.path).await?.is_none() {
        return remove(call, place, conditions).await;
    }
    camera::guard_version_delete(call, &place).await?;
    if conditions.apply_to_writes() {
        let found = versions::open(call, &place, id).await?;
        conditions.check(&Object::of(call, found).await?)?;
    }
    let path = place.path.clone();
    let present =
        call.capsules.inspect(call.context.read, move |this, view| this.find(view, &path));
    if present.await?.is_some_and(|found| found.version_id() == version) {
        copy::guard_delete(call, &place).await?;
    }
    let is_marker = call.capsules.remove_version(&call.context, &place.path, version).await?;
    Ok(is_marker.then_some(version))
}

pub(crate) async fn one(call: Call, input: DeleteObjectInput) -> Answer<DeleteObjectOutput> {
    let DeleteObjectInput { bucket, key, version_id, .. } = input;
    let place = Place::of_version(&call, &bucket, &key, version_id.as_deref()).await?;
    let conditions = Conditions::of(&call.headers);
    let marker = object(&call, place, version_id.as_deref(), conditions).await?;
    Ok(DeleteObjectOutput {
        delete_marker: marker.map(|_| true),
        version_id: version_id.or(marker.map(|id| id.to_string())),
        request_charged: None,
    })
}

pub(crate) async fn many(call: Call, input: DeleteObjectsInput) -> Answer<DeleteObjectsOutput> {
    let DeleteObjectsInput { bucket, delete, .. } = input;
    if delete.objects.len() > DELETE_KEYS_MAX {
        let message = format!("too many keys; delete at most {DELETE_KEYS_MAX} per request");
        return Err(Refusal::new(Code::MalformedXML, message));
    }
    let call = &call;
    let bucket = &bucket;
    let mut outcomes = stream::iter(delete.objects)
        .map(|object| async move { (delete_listed(call, bucket, &object).await, object) })
        .buffered(KEYS_AT_ONCE);
    let mut deleted = Vec::new();
    let mut errors = Vec::new();
    while let Some((outcome, object)) = outcomes.next().await {
        let key = Some(object.key);
        let version_id = object.version_id;
        match outcome {
            Ok(marker) => deleted.push(DeletedObject {
                key,
                version_id,
                delete_marker: marker.map(|_| true),
                delete_marker_version_id: marker.map(|id| id.to_string()),
            }),
            Err(Refusal { code, error, .. }) => {
                let code = Some(code.as_str().into());
                let message = Some(error.message);
                errors.push(dto::Error { code, key, message, version_id });
            }
        }
    }
    let deleted = (delete.quiet != Some(true)).then_some(deleted);
    Ok(DeleteObjectsOutput { deleted, errors: Some(errors), ..DeleteObjectsOutput::default() })
}

async fn delete_listed(
    call: &Call,
    bucket: &str,
    listed: &ObjectIdentifier,
) -> Answer<Option<VersionId>> {
    if listed.size.is_some() || listed.last_modified_time.is_some() {
        return Err(Refusal::unsupported("deleting on condition of size or time"));
    }
    if listed.key.is_empty() {
        return Err(Refusal::argument("key: is empty; specify an object"));
    }
    let conditions = Conditions::matching(listed.e_tag.clone().map(ETag::into_value));
    let id = listed.version_id.as_deref();
    object(call, Place::of_version(call, bucket, &listed.key, id).await?, id, conditions).await
}
