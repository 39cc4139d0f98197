//! Multipart uploads. Parts arrive in any order, so transforms run on the concatenated parts at completion.

mod complete;
pub(crate) mod list;
mod uploads;

pub(crate) use complete::complete;
pub(crate) use uploads::Uploads;

use crate::{
    attributes, camera, copy,
    functions::Call,
    limits::PART_NUMBER_MAX,
    notes::checksum_type,
    payload::{Algorithm, Payload, with_checksum},
    place::Place,
    put::Plan,
    refusal::{Answer, Refusal},
    spellings,
};
use althing_capsules::{Announced, Body, FilePath, WHOLE, moves::CopiedFile, write_need};
use s3s::{
    S3ErrorCode as Code,
    dto::{
        AbortMultipartUploadInput, ChecksumType, CopyPartResult, CreateMultipartUploadInput,
        CreateMultipartUploadOutput, ETag, Range, UploadPartCopyInput, UploadPartCopyOutput,
        UploadPartInput, UploadPartOutput,
    },
};
use std::{sync::Arc, time::SystemTime};
use uploads::{Name, Origin, Part};

impl Name {
    fn new(call: &Call, bucket: String, key: String, id: String) -> Self {
        Self { owner: call.context.caller.key, bucket, key, id }
    }

    async fn place(&self, call: &Call) -> Answer<Place> {
        Ok(Place::resolve(call, &self.bucket, &self.key).await?)
    }
}

pub(crate) async fn create(
    call: Call,
    input: CreateMultipartUploadInput,
) -> Answer<CreateMultipartUploadOutput> {
    let name =
        Name::new(&call, input.bucket, input.key, format!("{:032x}", rand::random::<u128>()));
    let place = name.place(&call).await?;
    call.context.allow(&write_need(&FilePath::parse(&place.path)?, false)).await?;
    let mut plan = Plan::of(&call.headers, input.metadata)?;
    plan.is_composite =
        is_composite(plan.algorithm, input.checksum_type.as_ref().map(ChecksumType::as_str))?;
    plan.check(&call, &place).await?;
    let server_side_encryption = attributes::encryption(plan.must_encrypt);
    let checksum_type = plan.algorithm.map(|_| checksum_type(plan.is_composite));
    call.uploads.begin(name.clone(), plan)?;
    Ok(CreateMultipartUploadOutput {
        bucket: Some(name.bucket),
        key: Some(name.key),
        upload_id: Some(name.id),
        checksum_algorithm: input.checksum_algorithm,
        checksum_type,
        server_side_encryption,
        ..CreateMultipartUploadOutput::default()
    })
}

/// As in S3, an upload's SHA is always composite, and its CRC64NVME never is.
fn is_composite(algorithm: Option<Algorithm>, requested: Option<&str>) -> Answer<bool> {
    use Algorithm::{Crc32, Crc32c, Crc64Nvme, Sha1, Sha256};
    match (algorithm, requested) {
        (Some(Crc32 | Crc32c | Sha1 | Sha256), None | Some(ChecksumType::COMPOSITE)) => Ok(true),
        (Some(Crc32 | Crc32c | Crc64Nvme), Some(ChecksumType::FULL_OBJECT)) | (_, None) => {
            Ok(false)
        }
        _ => Err(Refusal::new(
            Code::InvalidRequest,
            "header x-amz-checksum-type: is not valid for this algorithm; leave it out",
        )),
    }
}

pub(crate) async fn put_part(call: Call, input: UploadPartInput) -> Answer<UploadPartOutput> {
    let (payload, body) = Payload::of(&call, input.body)?;
    let name = Name::new(&call, input.bucket, input.key, input.upload_id);
    let part = store(&call, &name, input.part_number, Origin::Sent, payload, body).await?;
    let e_tag = Some(ETag::Strong(part.digests.etag()));
    let server_side_encryption = part.encryption.clone();
    let output = UploadPartOutput { e_tag, server_side_encryption, ..Default::default() };
    Ok(with_checksum!(part.digests.checksum => output))
}

pub(crate) async fn copy_part(
    call: Call,
    input: UploadPartCopyInput,
) -> Answer<UploadPartCopyOutput> {
    let name = Name::new(&call, input.bucket, input.key, input.upload_id);
    let place = name.place(&call).await?;
    let copy::CopySource { from, object: source, .. } =
        copy::source(&call, &input.copy_source, &place).await?;
    let range = match input.copy_source_range.as_deref().map(Range::parse) {
        None => WHOLE,
        Some(Ok(range @ Range::Int { last: Some(last), .. })) => {
            // Unlike a GET, a copy rejects a range that extends past the end of the source.
            source.cut(Range::Int { first: last, last: None })?;
            source.cut(range)?
        }
        Some(_) => {
            let message = "header x-amz-copy-source-range: expected bytes=FIRST-LAST";
            return Err(Refusal::argument(message));
        }
    };
    call.uploads.read(&name, |_| ())?;
    copy::guard_result(&call, &source, &place).await?;
    let body = call.capsules.read(&call.context, &source.found, range).await?;
    let origin = Origin::Copied(CopiedFile::from(&source.found));
    let part = store(&call, &name, input.part_number, origin, Payload::default(), body).await?;
    spellings::note_copy(&call, &from, &place).await?;
    let e_tag = Some(ETag::Strong(part.digests.etag()));
    let last_modified = Some(part.time.into());
    let result = CopyPartResult { e_tag, last_modified, ..Default::default() };
    Ok(UploadPartCopyOutput {
        copy_part_result: Some(with_checksum!(part.digests.checksum => result)),
        copy_source_version_id: source.version_id,
        server_side_encryption: part.encryption.clone(),
        ..UploadPartCopyOutput::default()
    })
}

async fn store(
    call: &Call,
    name: &Name,
    number: i32,
    origin: Origin,
    payload: Payload,
    body: Body,
) -> Answer<Arc<Part>> {
    if !(1..=PART_NUMBER_MAX).contains(&number) {
        let message = format!("part {number}: expected a number from 1 to {PART_NUMBER_MAX}");
        return Err(Refusal::argument(message));
    }
    let plan = call.uploads.read(name, |upload| upload.plan.clone())?;
    let place = name.place(call).await?;
    plan.check(call, &place).await?;
    let encryption = attributes::encryption(plan.must_encrypt);
    payload.compute(plan.algorithm);
    let size = payload.claimed_length();
    let body = payload.watch(body);
    let announced = Announced { size, attributes: plan.attributes, upload: Some(name.id.clone()) };
    let content = call.capsules.receive_part(&call.context, &place.path, announced, body).await;
    let content = camera::noting_failure(call, &place, content).await?;
    let part = Arc::new(Part {
        content,
        digests: payload.verify()?,
        origin,
        time: SystemTime::now(),
        encryption,
    });
    call.uploads.add(name, number, Arc::clone(&part))?;
    Ok(part)
}

pub(crate) async fn abort(call: Call, input: AbortMultipartUploadInput) -> Answer<()> {
    let name = Name::new(&call, input.bucket, input.key, input.upload_id);
    call.uploads.read(&name, |_| ())?;
    call.uploads.forget(&name);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checksum_type_must_match_the_algorithm() {
        let yes = Some(true);
        let no = Some(false);
        for (name, expected) in [
            ("crc32c", [yes, yes, no]),
            ("SHA256", [yes, yes, None]),
            ("CRC64NVME", [no, None, no]),
            ("", [no, None, None]),
        ] {
            let types = [None, Some("COMPOSITE"), Some("FULL_OBJECT")];
            assert_eq!(types.map(|it| is_composite(Algorithm::named(name), it).ok()), expected);
        }
    }
}
