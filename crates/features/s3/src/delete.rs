//! Deleting objects. As in S3, deleting a missing object succeeds.

use crate::{
    conditions::{Conditions, Write},
    functions::Call,
    limits::DELETE_KEYS_MAX,
    payload::Payload,
    place::Place,
    refusal::{Answer, Refusal, except},
};
use althing_protocol::Kind;
use futures::{StreamExt, stream};
use s3s::{
    S3ErrorCode as Code, S3Request,
    dto::{
        self, DeleteObjectInput, DeleteObjectOutput, DeleteObjectsInput, DeleteObjectsOutput,
        DeletedObject, ETag, ObjectIdentifier,
    },
};

/// Each key has a transaction and an outcome of its own. This many share a flush of the log.
const KEYS_AT_ONCE: usize = 16;

pub(crate) async fn remove(call: &Call, place: Place, conditions: Conditions) -> Answer<()> {
    let write = Write::begin(call, place, conditions).await?;
    match except(Kind::NotFound, call.capsules.remove(&call.context, &write.place.path).await)? {
        Some(change) => write.commit(call, change).await,
        None => Ok(()),
    }
}

pub(crate) async fn one(
    call: Call,
    request: S3Request<DeleteObjectInput>,
) -> Answer<DeleteObjectOutput> {
    let place = Place::new(&request.input.bucket, &request.input.key);
    remove(&call, place, Conditions::of(&request.headers)).await?;
    Ok(DeleteObjectOutput::default())
}

pub(crate) async fn many(
    call: Call,
    mut request: S3Request<DeleteObjectsInput>,
) -> Answer<DeleteObjectsOutput> {
    request.extensions.remove::<Payload>().map(Payload::verify).transpose()?;
    let DeleteObjectsInput { bucket, delete, .. } = request.input;
    if delete.objects.len() > DELETE_KEYS_MAX {
        let message = format!("keys: are too many; delete at most {DELETE_KEYS_MAX} in a request");
        return Err(Refusal::new(Code::MalformedXML, message));
    }
    let (call, bucket) = (&call, &bucket);
    let mut outcomes = stream::iter(delete.objects)
        .map(|object| async move { (Some(object.key.clone()), named(call, bucket, object).await) })
        .buffered(KEYS_AT_ONCE);
    let (mut deleted, mut errors) = (Vec::new(), Vec::new());
    while let Some((key, outcome)) = outcomes.next().await {
        match outcome {
            Ok(()) => deleted.push(DeletedObject { key, ..DeletedObject::default() }),
            Err(Refusal { code, error, .. }) => {
                let (code, message) = (Some(code.as_str().into()), Some(error.message));
                errors.push(dto::Error { code, key, message, version_id: None });
            }
        }
    }
    let deleted = (delete.quiet != Some(true)).then_some(deleted);
    Ok(DeleteObjectsOutput { deleted, errors: Some(errors), ..DeleteObjectsOutput::default() })
}

async fn named(call: &Call, bucket: &str, object: ObjectIdentifier) -> Answer<()> {
    let has_version = object.version_id.is_some_and(|version| version != "null");
    if has_version || object.size.is_some() || object.last_modified_time.is_some() {
        return Err(Refusal::missing("version, size or time of a key"));
    }
    if object.key.is_empty() {
        return Err(Refusal::new(Code::InvalidArgument, "key: is empty; name an object"));
    }
    let conditions = Conditions::matching(object.e_tag.map(ETag::into_value));
    remove(call, Place::new(bucket, &object.key), conditions).await
}
