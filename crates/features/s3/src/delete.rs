//! Deleting objects. As in S3, deleting a missing object succeeds.

use crate::{
    conditions::{Conditions, Write},
    copy,
    functions::Call,
    get::Object,
    limits::DELETE_KEYS_MAX,
    place::Place,
    refusal::{Answer, Refusal, except},
    versions,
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

/// Each key has a transaction and an outcome of its own. This many share a flush of the log.
const KEYS_AT_ONCE: usize = 16;

/// Deletes the present object. Under versioning, gives the id of the delete marker.
pub(crate) async fn remove(
    call: &Call,
    place: Place,
    conditions: Conditions,
) -> Answer<Option<VersionId>> {
    let (Call { capsules, context, .. }, mut removed) = (call, None);
    let write = Write::begin(call, place, conditions).await?;
    if let Some(change) = except(Kind::NotFound, capsules.remove(context, &write.place.path).await)?
    {
        copy::guard_delete(call, &write.place).await?;
        removed = Some(write.commit(call, change).await?);
    }
    Ok(capsules.mark_deleted(context, &write.place.path, removed).await?)
}

/// Deletes the version `id`, or else the present object. Gives the id of the marker that came or went.
pub(crate) async fn object(
    call: &Call,
    place: Place,
    id: Option<&str>,
    conditions: Conditions,
) -> Answer<Option<VersionId>> {
    let version = match id.map(versions::parse).transpose()? {
        Some(id) if !id.is_null() || versions::state(call, &place.path).await?.is_some() => id,
        _ => return remove(call, place, conditions).await,
    };
    if conditions.binds_write() {
        conditions.check(&Object::of(call, versions::open(call, &place, id).await?).await?)?;
    }
    let path = place.path.clone();
    let present = call.capsules.look(call.context.read, move |this, view| this.find(view, &path));
    if present.await?.is_some_and(|found| found.version_id() == version) {
        copy::guard_delete(call, &place).await?;
    }
    let is_marker = call.capsules.remove_version(&call.context, &place.path, version).await?;
    Ok(is_marker.then_some(version))
}

pub(crate) async fn one(call: Call, input: DeleteObjectInput) -> Answer<DeleteObjectOutput> {
    let DeleteObjectInput { bucket, key, version_id, .. } = input;
    let (place, conditions) = (Place::new(&bucket, &key), Conditions::of(&call.headers));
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
        let message = format!("keys: are too many; delete at most {DELETE_KEYS_MAX} in a request");
        return Err(Refusal::new(Code::MalformedXML, message));
    }
    let (call, bucket) = (&call, &bucket);
    let mut outcomes = stream::iter(delete.objects)
        .map(|object| async move { (named(call, bucket, &object).await, object) })
        .buffered(KEYS_AT_ONCE);
    let (mut deleted, mut errors) = (Vec::new(), Vec::new());
    while let Some((outcome, object)) = outcomes.next().await {
        let (key, version_id) = (Some(object.key), object.version_id);
        match outcome {
            Ok(marker) => deleted.push(DeletedObject {
                key,
                version_id,
                delete_marker: marker.map(|_| true),
                delete_marker_version_id: marker.map(|id| id.to_string()),
            }),
            Err(Refusal { code, error, .. }) => {
                let (code, message) = (Some(code.as_str().into()), Some(error.message));
                errors.push(dto::Error { code, key, message, version_id });
            }
        }
    }
    let deleted = (delete.quiet != Some(true)).then_some(deleted);
    Ok(DeleteObjectsOutput { deleted, errors: Some(errors), ..DeleteObjectsOutput::default() })
}

async fn named(call: &Call, bucket: &str, named: &ObjectIdentifier) -> Answer<Option<VersionId>> {
    if named.size.is_some() || named.last_modified_time.is_some() {
        return Err(Refusal::missing("size or time of a key"));
    }
    if named.key.is_empty() {
        return Err(Refusal::argument("key: is empty; name an object"));
    }
    let conditions = Conditions::matching(named.e_tag.clone().map(ETag::into_value));
    object(call, Place::new(bucket, &named.key), named.version_id.as_deref(), conditions).await
}
