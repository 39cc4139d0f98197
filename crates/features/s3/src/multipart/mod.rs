//! Multipart uploads. Parts come in any order, so the transforms run at the completion, over all parts in a row.

mod complete;
pub(crate) mod list;
mod uploads;

pub(crate) use complete::complete;
pub(crate) use uploads::Uploads;

use crate::{
    attributes, copy,
    functions::Call,
    limits::PART_NUMBER_MAX,
    payload::{Algorithm, Payload, with_checksum},
    place::Place,
    refusal::{Answer, Refusal},
};
use althing_capsules::{Announced, Body, WHOLE, path, write_need};
use s3s::{
    S3ErrorCode as Code, S3Request,
    dto::{
        AbortMultipartUploadInput, AbortMultipartUploadOutput, CopyPartResult,
        CreateMultipartUploadInput, CreateMultipartUploadOutput, ETag, Range, UploadPartCopyInput,
        UploadPartCopyOutput, UploadPartInput, UploadPartOutput,
    },
};
use std::{sync::Arc, time::SystemTime};
use uploads::{Name, Part, Plan};

impl Name {
    fn new(call: &Call, bucket: String, key: String, id: String) -> Self {
        Self { owner: call.context.caller.key, bucket, key, id }
    }

    fn place(&self) -> Place {
        Place::new(&self.bucket, &self.key)
    }
}

pub(crate) async fn create(
    call: Call,
    request: S3Request<CreateMultipartUploadInput>,
) -> Answer<CreateMultipartUploadOutput> {
    let input = request.input;
    let name =
        Name::new(&call, input.bucket, input.key, format!("{:032x}", rand::random::<u128>()));
    call.context.allow(&write_need(&path::parse(&name.place().path)?, false)).await?;
    let plan = Plan {
        attributes: attributes::of(&request.headers, input.metadata)?,
        algorithm: input
            .checksum_algorithm
            .as_ref()
            .and_then(|name| Algorithm::named(name.as_str())),
    };
    call.uploads.begin(name.clone(), plan)?;
    Ok(CreateMultipartUploadOutput {
        bucket: Some(name.bucket),
        key: Some(name.key),
        upload_id: Some(name.id),
        checksum_algorithm: input.checksum_algorithm,
        checksum_type: input.checksum_type,
        ..CreateMultipartUploadOutput::default()
    })
}

pub(crate) async fn put_part(
    call: Call,
    mut request: S3Request<UploadPartInput>,
) -> Answer<UploadPartOutput> {
    let (payload, body) = Payload::of(request.input.body.take(), &request)?;
    let input = request.input;
    let name = Name::new(&call, input.bucket, input.key, input.upload_id);
    let part = store(&call, &name, input.part_number, payload, body).await?;
    let etag = ETag::Strong(part.digests.etag());
    Ok(with_checksum!(part.digests.checksum, UploadPartOutput { e_tag: Some(etag) }))
}

pub(crate) async fn copy_part(
    call: Call,
    request: S3Request<UploadPartCopyInput>,
) -> Answer<UploadPartCopyOutput> {
    let input = request.input;
    let name = Name::new(&call, input.bucket, input.key, input.upload_id);
    let (from, source) = copy::source(&call, &input.copy_source, &request.headers).await?;
    copy::check_keeps_original(&call, &from, &name.place()).await?;
    let range = match input.copy_source_range.as_deref().map(Range::parse) {
        None => WHOLE,
        Some(Ok(range @ Range::Int { last: Some(last), .. })) if last < source.measure.size => {
            source.cut(range)?
        }
        Some(_) => {
            let message =
                "header x-amz-copy-source-range: wants bytes=FIRST-LAST, within the source";
            return Err(Refusal::new(Code::InvalidArgument, message));
        }
    };
    let body = call.capsules.read(&call.context, &source.found, range).await?;
    let part = store(&call, &name, input.part_number, Payload::default(), body).await?;
    let (etag, time) = (ETag::Strong(part.digests.etag()), part.time.into());
    let result = with_checksum!(
        part.digests.checksum,
        CopyPartResult { e_tag: Some(etag), last_modified: Some(time) }
    );
    Ok(UploadPartCopyOutput { copy_part_result: Some(result), ..UploadPartCopyOutput::default() })
}

async fn store(
    call: &Call,
    name: &Name,
    number: i32,
    payload: Payload,
    body: Body,
) -> Answer<Arc<Part>> {
    if !(1..=PART_NUMBER_MAX).contains(&number) {
        let message = format!("part {number}: wants a number from 1 to {PART_NUMBER_MAX}");
        return Err(Refusal::new(Code::InvalidArgument, message));
    }
    let Plan { attributes, algorithm } = call.uploads.read(name, |upload| upload.plan.clone())?;
    if let Some(algorithm) = algorithm {
        payload.compute(algorithm);
    }
    let (size, body) = (payload.claimed_length(), payload.watch(body));
    let announced = Announced { size, attributes, upload: Some(name.id.clone()) };
    let content =
        call.capsules.receive_part(&call.context, &name.place().path, announced, body).await?;
    let part = Arc::new(Part { content, digests: payload.verify()?, time: SystemTime::now() });
    call.uploads.add(name, number, Arc::clone(&part))?;
    Ok(part)
}

pub(crate) async fn abort(
    call: Call,
    request: S3Request<AbortMultipartUploadInput>,
) -> Answer<AbortMultipartUploadOutput> {
    let input = request.input;
    let name = Name::new(&call, input.bucket, input.key, input.upload_id);
    call.uploads.read(&name, |_| ())?;
    call.uploads.forget(&name);
    Ok(AbortMultipartUploadOutput::default())
}
