//! Completes a multipart upload by writing the chosen parts as a single put.

use super::uploads::{Name, Part, RequestHash};
use crate::{
    conditions::{Conditions, Write},
    functions::Call,
    notes::{ObjectChecksum, checksum_type},
    payload::{Algorithm, Payload, mismatch, with_checksum},
    refusal::{Answer, Refusal},
};
use althing_capsules::{Announced, Attributes};
use althing_protocol::Error;
use data_encoding::{BASE64, HEXLOWER};
use futures::{FutureExt, StreamExt, stream};
use hyper::HeaderMap;
use s3s::{
    S3ErrorCode as Code,
    checksum::ChecksumHasher,
    crypto::{Checksum as _, Md5},
    dto,
};
use std::{
    collections::{BTreeMap, HashSet},
    sync::Arc,
};
use tokio::sync::OwnedMutexGuard;

pub(crate) async fn complete(
    call: Call,
    input: dto::CompleteMultipartUploadInput,
) -> Answer<dto::CompleteMultipartUploadOutput> {
    let name = Name::new(&call, input.bucket.clone(), input.key.clone(), input.upload_id.clone());
    let hash = Md5::checksum(format!("{} {input:?}", name.owner).as_bytes());
    let completing = call.uploads.read(&name, |upload| Arc::clone(&upload.completing));
    let turn = completing.unwrap_or_default().lock_owned().await;
    let location = Some(call.uri.path().to_owned());
    let put = match call.uploads.answer(hash) {
        Some(put) => put,
        None => assemble(call, name.clone(), input, hash, turn).await?,
    };
    let output = dto::CompleteMultipartUploadOutput {
        location,
        bucket: Some(name.bucket),
        key: Some(name.key),
        e_tag: put.e_tag,
        checksum_type: put.checksum_type,
        server_side_encryption: put.server_side_encryption,
        version_id: put.version_id,
        ..Default::default()
    };
    Ok(with_checksum!(put => output))
}

async fn assemble(
    call: Call,
    name: Name,
    input: dto::CompleteMultipartUploadInput,
    hash: RequestHash,
    turn: OwnedMutexGuard<()>,
) -> Answer<dto::PutObjectOutput> {
    let Call { capsules, context, headers, .. } = &call;
    let (mut plan, uploaded) =
        call.uploads.read(&name, |upload| (upload.plan.clone(), upload.parts.clone()))?;
    let parts = choose(
        &uploaded,
        &input.multipart_upload.and_then(|upload| upload.parts).unwrap_or_default(),
    )?;
    let size: u64 = parts.iter().map(|part| part.content.size()).sum();
    if input.mpu_object_size.is_some_and(|claimed| claimed != size as i64) {
        return Err(mismatch("x-amz-mp-object-size"));
    }
    let sources: HashSet<_> =
        parts.iter().filter_map(|part| part.origin.source().cloned()).collect();
    // A copy may be half of a move, whose source is deleted next.
    plan.again = !sources.is_empty();
    let etag = etag(&parts);
    let claims = unverified_claims(headers, &parts);
    if plan.algorithm.is_none() {
        plan.algorithm = headers.keys().find_map(|name| Algorithm::of_header(name.as_str()));
        plan.is_composite = claims.is_empty();
    } else if input.checksum_type.is_some_and(|named| named != checksum_type(plan.is_composite)) {
        return Err(mismatch("x-amz-checksum-type"));
    }
    let of_parts = plan.algorithm.filter(|_| plan.is_composite).and_then(|algorithm| {
        let value = format!("{}-{}", composite(algorithm, &parts)?, parts.len());
        Some(ObjectChecksum { algorithm, value, etag: etag.clone() })
    });
    let place = name.place(&call).await?;
    plan.check(&call, &place).await?;
    let write = Write::begin(&call, place, Conditions::of(headers)).await?;

    let reader = Arc::clone(capsules);
    let payload = Payload::new(&claims, None)?;
    payload.compute(plan.algorithm.filter(|_| !plan.is_composite));
    let body = stream::iter(parts).flat_map(move |part| reader.read_part(&part.content)).boxed();
    // Skip hashing where possible: it is the slowest stage, and each part is already hashed.
    let body = if claims.is_empty() && plan.is_composite { body } else { payload.watch(body) };
    let place = &write.place;
    let attributes = plan.attributes.clone();
    let announced = Announced { size: Some(size), attributes, upload: Some(name.id.clone()) };
    let received = capsules.receive(context, &place.path, place.is_raw, announced, body).await?;
    plan.notes.set_checksum(&payload.verify()?.checksum, &etag);
    plan.notes.checksum = of_parts.or(plan.notes.checksum);
    let attributes = Attributes { etag: Some(etag.clone()), ..plan.attributes.clone() };
    let mut change = capsules.seal(context, &received, attributes).await?;
    for source in sources {
        change = capsules.note_private_copy(context, &source, change).boxed().await?;
    }
    // Spawn so that the commit finishes even if the client disconnects, since it will retry the request.
    let commit = tokio::spawn(async move {
        let _turn = turn;
        // Check that the upload was not aborted in the meantime.
        call.uploads.read(&name, |_| ())?;
        let put = plan.commit(&call, &write, change, etag).await;
        put.inspect(|put| call.uploads.complete(&name, hash, put.clone()))
    });
    commit.await.map_err(|error| Error::internal(format!("completion: {error}")))?
}

fn choose(
    uploaded: &BTreeMap<i32, Arc<Part>>,
    named: &[dto::CompletedPart],
) -> Answer<Vec<Arc<Part>>> {
    if named.is_empty() {
        return Err(Refusal::new(Code::MalformedXML, "parts: none given; list at least one"));
    }
    if !named.is_sorted_by(|one, next| one.part_number < next.part_number) {
        let message = "parts: are out of order; list each once, in ascending order";
        return Err(Refusal::new(Code::InvalidPartOrder, message));
    }
    let find = |named: &dto::CompletedPart| {
        let number = named.part_number.unwrap_or_default();
        let part = uploaded.get(&number).filter(|part| is_named(part, named)).cloned();
        let reason = "is missing, or has a different ETag or checksum; send it again";
        part.ok_or_else(|| Refusal::new(Code::InvalidPart, format!("part {number}: {reason}")))
    };
    named.iter().map(find).collect()
}

fn is_named(part: &Part, named: &dto::CompletedPart) -> bool {
    let claimed = with_checksum!(named => dto::Checksum::default());
    let fits = |algorithm: Algorithm| {
        let claimed = algorithm.value(&claimed).filter(|value| !value.is_empty());
        claimed.is_none() || claimed == algorithm.value(&part.digests.checksum)
    };
    named.e_tag.as_ref().is_some_and(|etag| etag.value() == part.digests.etag())
        && Algorithm::ALL.into_iter().all(fits)
}

/// Computes the S3 multipart ETag: the MD5 of the parts' MD5s, plus the part count.
fn etag(parts: &[Arc<Part>]) -> String {
    let digests: Vec<u8> = parts.iter().flat_map(|part| part.digests.md5).collect();
    format!("{}-{}", HEXLOWER.encode(&Md5::checksum(&digests)), parts.len())
}

/// Returns the declared checksums that do not match as composites, and so must be checked against the full content.
fn unverified_claims(headers: &HeaderMap, parts: &[Arc<Part>]) -> HeaderMap {
    let count = format!("-{}", parts.len());
    let open = headers.iter().filter(|(name, value)| {
        let claimed = value.to_str().unwrap_or_default();
        let claimed = claimed.strip_suffix(&count).unwrap_or(claimed);
        Algorithm::of_header(name.as_str())
            .is_some_and(|algorithm| composite(algorithm, parts).as_deref() != Some(claimed))
    });
    open.map(|(name, value)| (name.clone(), value.clone())).collect()
}

fn composite(algorithm: Algorithm, parts: &[Arc<Part>]) -> Option<String> {
    let mut hasher = ChecksumHasher::default();
    algorithm.enable(&mut hasher);
    for part in parts {
        hasher.update(&BASE64.decode(algorithm.value(&part.digests.checksum)?.as_bytes()).ok()?);
    }
    algorithm.value(&hasher.finalize()).map(str::to_owned)
}
