//! Writing an object.

use crate::{
    attributes,
    conditions::{Conditions, Write},
    functions::Call,
    payload::{Digests, Payload, with_checksum},
    place::Place,
    refusal::Answer,
};
use althing_capsules::{Announced, Attributes, Body, Change};
use s3s::{
    S3Request,
    dto::{ETag, PutObjectInput, PutObjectOutput},
};

pub(crate) async fn put(
    call: Call,
    mut request: S3Request<PutObjectInput>,
) -> Answer<PutObjectOutput> {
    let (payload, body) = Payload::of(request.input.body.take(), &request)?;
    let S3Request { input, headers, .. } = request;
    let attributes = attributes::of(&headers, input.metadata)?;
    let place = Place::new(&input.bucket, &input.key);
    let write = Write::begin(&call, place, Conditions::of(&headers)).await?;
    let (change, digests) = store(&call, &write.place, attributes, payload, body).await?;
    write.commit(&call, change).await?;
    let etag = ETag::Strong(digests.etag());
    Ok(with_checksum!(digests.checksum, PutObjectOutput { e_tag: Some(etag) }))
}

/// Stores `body`, and seals it if all claims about it hold. Unless `attributes` have an ETag, the MD5 is the ETag.
pub(crate) async fn store(
    call: &Call,
    place: &Place,
    mut attributes: Attributes,
    payload: Payload,
    body: Body,
) -> Answer<(Change, Digests)> {
    let Call { capsules, context, .. } = call;
    let (size, body) = (payload.claimed_length(), payload.watch(body));
    let announced = Announced { size, attributes: attributes.clone(), upload: None };
    let received = capsules.receive(context, &place.path, place.is_raw, announced, body).await?;
    let digests = payload.verify()?;
    attributes.etag.get_or_insert_with(|| digests.etag());
    Ok((capsules.seal(context, &received, attributes).await?, digests))
}
