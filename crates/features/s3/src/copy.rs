//! Copying an object. A GET of the copy returns the same bytes as a GET of the source, unless the copy has other
//! transforms.

use crate::{
    camera,
    conditions::{Conditions, Write},
    functions::Call,
    get::Object,
    notes::Notes,
    payload::{Payload, with_checksum},
    place::{Place, RAW_SUFFIX},
    put::{self, Plan},
    refusal::{Answer, Refusal},
    spellings,
};
use althing_capsules::{
    Attributes, Change, WHOLE,
    camera::is_transient,
    moves::{CopiedFile, FileMove},
};
use futures::{FutureExt, TryStreamExt};
use s3s::{S3ErrorCode as Code, dto};
use std::time::SystemTime;

/// The source of a copy, which may be the first half of a move.
pub(crate) struct CopySource {
    pub(crate) from: Place,
    pub(crate) object: Object,
    /// Keeps the caller's other requests from taking the object along with its photo.
    pub(crate) turn: FileMove,
}

/// Opens the source of a copy, if its conditions hold.
pub(crate) async fn source(
    call: &Call,
    source: &dto::CopySource,
    to: &Place,
) -> Answer<CopySource> {
    let dto::CopySource::Bucket { bucket, key, version_id } = source else {
        return Err(Refusal::unsupported("access point"));
    };
    let mut from = Place::of_version(call, bucket, key, version_id.as_deref()).await?;
    let turn = call.capsules.begin_move(&call.context, &from.path, &to.path).await?;
    if version_id.is_none() && turn.done_at().await?.is_some() {
        // The client listed the object before it followed its photo to this very place.
        from = Place { is_raw: from.is_raw, ..to.clone() };
    }
    let object = Object::open(call, &from, version_id.as_deref()).await?;
    Conditions::with_prefix("x-amz-copy-source-", &call.headers).check(&object)?;
    if version_id.is_none() && object.found.path() != from.path {
        // A camera folder has stored the caller's upload under another name.
        from = Place { path: object.found.path().into(), is_raw: from.is_raw, sent: None };
    }
    call.capsules.note_copy_by_client(&camera::client(call), &object.found, &to.path).await?;
    Ok(CopySource { from, object, turn })
}

pub(crate) async fn copy(call: Call, input: dto::CopyObjectInput) -> Answer<dto::CopyObjectOutput> {
    let place = Place::resolve(&call, &input.bucket, &input.key).await?;
    let mut plan = Plan::of(&call.headers, input.metadata)?;
    plan.check(&call, &place).await?;
    let write = Write::begin(&call, place, Conditions::of(&call.headers)).await?;
    let replaces_metadata = input.metadata_directive.is_some_and(|it| it.as_str() == "REPLACE");
    let metadata = replaces_metadata.then_some(&plan.attributes.metadata);
    if let Some(output) =
        camera::copy(&call, &input.copy_source, &write.place, metadata).boxed().await?
    {
        return Ok(output);
    }
    let CopySource { from, object, turn } = source(&call, &input.copy_source, &write.place).await?;
    // A copy is on purpose, and may be half of a move, unless it only completes an upload.
    plan.again = !is_transient(&from.path) || !call.capsules.is_in_camera_folder(&from.path)?;
    let etag = object.measure.etag.clone();
    let notes = Notes::of(&object.capsule);
    plan.attributes.etag = Some(etag.clone());
    if !replaces_metadata {
        plan.attributes.content_type = Some(object.capsule.content_type.clone());
        plan.attributes.metadata.clone_from(&object.capsule.metadata);
    }
    if input.tagging_directive.is_none_or(|directive| directive.as_str() != "REPLACE") {
        plan.notes.tags = notes.tags;
    }
    plan.notes.checksum = notes.checksum;
    let read = || call.capsules.read(&call.context, &object.found, WHOLE);
    if plan.algorithm.is_some() {
        let payload = Payload::default();
        payload.compute(plan.algorithm);
        let mut body = payload.watch(read().await?);
        while body.try_next().await?.is_some() {}
        plan.notes.set_checksum(&payload.verify()?.checksum, &etag);
    }
    let to = &write.place;
    let linked = link(&call, &from, &object, to, plan.attributes.clone()).await?;
    let is_linked = linked.is_some();
    let change = match linked {
        Some(change) => change,
        None => {
            guard_result(&call, &object, to).await?;
            let attributes = plan.attributes.clone();
            let (change, _) =
                put::store(&call, to, attributes, Payload::default(), read().await?).await?;
            let source = CopiedFile::from(&object.found);
            call.capsules.note_private_copy(&call.context, &source, change).boxed().await?
        }
    };
    let revision = (!object.found.is_old()).then_some(object.capsule.revision);
    let change = change.expect(&from.path, revision);
    spellings::note_copy(&call, &from, to).await?;
    let put = plan.commit(&call, &write, change, etag).await?;
    drop(turn);
    if is_linked && !object.found.is_lossless(&object.measure) {
        call.capsules.mark_copy(&object.found, false).await?;
    }
    let result = dto::CopyObjectResult {
        e_tag: put.e_tag,
        checksum_type: put.checksum_type,
        last_modified: Some(SystemTime::now().into()),
        ..Default::default()
    };
    Ok(dto::CopyObjectOutput {
        copy_object_result: Some(with_checksum!(put => result)),
        server_side_encryption: put.server_side_encryption,
        version_id: put.version_id,
        copy_source_version_id: object.version_id.clone(),
        ..dto::CopyObjectOutput::default()
    })
}

/// Builds a change that links the original at a second path. Returns `None` if the bytes must be copied.
async fn link(
    call: &Call,
    from: &Place,
    object: &Object,
    to: &Place,
    attributes: Attributes,
) -> Answer<Option<Change>> {
    let Call { capsules, context, .. } = call;
    if to.is_raw {
        return Ok(None);
    }
    Ok(capsules.link_copy(context, &object.found, from.is_raw, &to.path, Some(attributes)).await?)
}

/// Protects the original from a lossy copy, since clients rename, touch and move by copying. Rejects the copy if the
/// destination has the same policy; otherwise arranges for the next delete of the source to be rejected.
pub(crate) async fn guard_result(call: &Call, source: &Object, to: &Place) -> Answer<()> {
    if call.capsules.admit_result_copy(&source.found, &source.measure, &to.path).await? {
        return Ok(());
    }
    let reason = "the copy would contain the transformed file instead of the original; copy";
    Err(refusal(&source.capsule.path, reason))
}

/// Rejects the delete step of a move whose copy was lossy. Deletes via the raw bucket are taken as intentional.
pub(crate) async fn guard_delete(call: &Call, place: &Place) -> Answer<()> {
    if place.is_raw || !call.capsules.has_lossy_copy(&place.path).await? {
        return Ok(());
    }
    // Check delete permission first, so that the error leaks nothing to unauthorised callers.
    drop(call.capsules.unlink(&call.context, &place.path).await?);
    let reason = "the copy just made has only the transformed file; move or delete the original";
    Err(refusal(&place.path, reason))
}

fn refusal(path: &str, reason: &str) -> Refusal {
    let bucket = path.split('/').nth(1).unwrap_or_default();
    let message = format!("capsule {path}: {reason} within the bucket {bucket}{RAW_SUFFIX}");
    Refusal::new(Code::AccessDenied, message)
}
