//! Copying an object. A GET of the copy gives the same bytes as a GET of the source, unless the copy has other
//! transforms.

use crate::{
    attributes,
    conditions::{Conditions, Write},
    functions::Call,
    get::Object,
    payload::Payload,
    place::Place,
    put,
    refusal::{Answer, Refusal},
};
use althing_capsules::{Attributes, Change, WHOLE};
use althing_protocol::Kind;
use hyper::HeaderMap;
use s3s::{
    S3ErrorCode as Code, S3Request,
    dto::{CopyObjectInput, CopyObjectOutput, CopyObjectResult, CopySource, MetadataDirective},
};
use std::time::SystemTime;

/// Opens the source of a copy, if its conditions hold.
pub(crate) async fn source(
    call: &Call,
    source: &CopySource,
    headers: &HeaderMap,
) -> Answer<(Place, Object)> {
    let CopySource::Bucket { bucket, key, version_id } = source else {
        return Err(Refusal::missing("access point"));
    };
    if version_id.as_deref().is_some_and(|version| version != "null") {
        return Err(Refusal::missing("version of the source"));
    }
    let place = Place::new(bucket, key);
    let object = Object::open(call, &place).await?;
    Conditions::of_source(headers).check(&object)?;
    Ok((place, object))
}

pub(crate) async fn copy(
    call: Call,
    request: S3Request<CopyObjectInput>,
) -> Answer<CopyObjectOutput> {
    let S3Request { input, headers, .. } = request;
    let place = Place::new(&input.bucket, &input.key);
    let write = Write::begin(&call, place, Conditions::of(&headers)).await?;
    let (from, object) = source(&call, &input.copy_source, &headers).await?;
    let mut attributes = match input.metadata_directive.as_ref().map(MetadataDirective::as_str) {
        Some(MetadataDirective::REPLACE) => attributes::of(&headers, input.metadata)?,
        _ => Attributes {
            content_type: Some(object.capsule.content_type.clone()),
            metadata: object.capsule.metadata.clone(),
            etag: None,
        },
    };
    attributes.etag = Some(object.measure.etag.clone());
    let change = match link(&call, &from, &object, &write.place, attributes.clone()).await? {
        Some(change) => change,
        None => {
            check_keeps_original(&call, &from, &write.place).await?;
            let body = call.capsules.read(&call.context, &object.found, WHOLE).await?;
            put::store(&call, &write.place, attributes, Payload::default(), body).await?.0
        }
    };
    write.commit(&call, change.expect(&from.path, Some(object.capsule.revision))).await?;
    let result = CopyObjectResult {
        e_tag: Some(object.etag()),
        last_modified: Some(SystemTime::now().into()),
        ..CopyObjectResult::default()
    };
    Ok(CopyObjectOutput { copy_object_result: Some(result), ..CopyObjectOutput::default() })
}

/// The change that gives the original a second path. None if the bytes must be read and put.
async fn link(
    call: &Call,
    from: &Place,
    object: &Object,
    to: &Place,
    attributes: Attributes,
) -> Answer<Option<Change>> {
    let Call { capsules, context, .. } = call;
    let is_original = from.is_raw || object.capsule.transforms.is_empty();
    if to.is_raw || !(is_original || capsules.has_policy_of(&object.found, &to.path).await?) {
        return Ok(None);
    }
    match capsules.copy(context, &from.path, &to.path, Some(attributes)).await {
        // The caller may read the result, and perhaps not the original.
        Err(error) if error.kind == Kind::Denied && !is_original => Ok(None),
        copied => Ok(Some(copied?)),
    }
}

/// Refuses to store a result under the policy that made it, if the result lacks something. Clients rename and touch
/// by a copy, and that must not replace a photo by its thumbnail.
pub(crate) async fn check_keeps_original(call: &Call, from: &Place, to: &Place) -> Answer<()> {
    // Opened anew, because the result may have been measured only just now.
    let found = call.capsules.open(&call.context, &from.path, from.is_raw).await?;
    if found.is_lossless() || !call.capsules.has_policy_of(&found, &to.path).await? {
        return Ok(());
    }
    let path = &from.path;
    Err(Refusal::new(
        Code::AccessDenied,
        format!(
            "capsule {path}: the copy would have the result in place of the original; copy within the bucket NAME--raw"
        ),
    ))
}
