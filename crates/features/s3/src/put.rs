//! Writing an object.

use crate::{
    attributes, camera,
    conditions::{Conditions, Write},
    functions::Call,
    notes::Notes,
    payload::{Algorithm, Digests, Payload, with_checksum},
    place::Place,
    refusal::{Answer, Refusal},
    screen::text,
    spellings, tags,
};
use althing_capsules::{Announced, Attributes, Body, Change};
use hyper::HeaderMap;
use s3s::{S3ErrorCode as Code, dto};

/// The options of a put, a copy or an upload.
#[derive(Clone, Default)]
pub(crate) struct Plan {
    pub(crate) attributes: Attributes,
    pub(crate) notes: Notes,
    pub(crate) algorithm: Option<Algorithm>,
    /// Whether the checksum of an upload is over the checksums of its parts.
    pub(crate) is_composite: bool,
    pub(crate) must_encrypt: bool,
    /// Whether a camera folder stores the object even if it has received it before.
    pub(crate) again: bool,
}

impl Plan {
    pub(crate) fn of(headers: &HeaderMap, metadata: Option<dto::Metadata>) -> Answer<Self> {
        let encryption = text(headers, "x-amz-server-side-encryption");
        if let Some(other) = encryption.filter(|name| *name != dto::ServerSideEncryption::AES256) {
            return Err(Refusal::unsupported(format!("encryption {other}")));
        }
        let tags =
            headers.get("x-amz-tagging").map(|tags| String::from_utf8_lossy(tags.as_bytes()));
        let names = ["x-amz-checksum-algorithm", "x-amz-sdk-checksum-algorithm"];
        Ok(Self {
            attributes: attributes::of(headers, metadata)?,
            notes: Notes { tags: tags::parse(&tags.unwrap_or_default())?, checksum: None },
            algorithm: names.iter().find_map(|name| Algorithm::named(text(headers, name)?)),
            is_composite: false,
            must_encrypt: encryption.is_some(),
            again: false,
        })
    }

    /// Fails if the client requires encryption but the destination would not encrypt. Runs before reading the body.
    pub(crate) async fn check(&self, call: &Call, place: &Place) -> Answer<()> {
        if self.must_encrypt && !call.capsules.encrypts(&call.context, &place.path).await? {
            return Err(unencrypted_error(place));
        }
        Ok(())
    }

    /// Commits `change` with the tags and checksum, and builds the `PutObject` response for `etag`.
    pub(crate) async fn commit(
        &self,
        call: &Call,
        write: &Write,
        change: Change,
        etag: String,
    ) -> Answer<dto::PutObjectOutput> {
        let place = &write.place;
        let checksum = self.notes.checksum(&etag).unwrap_or_default();
        let (change, is_encrypted) = change.annotate(self.notes.encode())?;
        // The policy may have changed since the check.
        if self.must_encrypt && !is_encrypted {
            return Err(unencrypted_error(place));
        }
        let mut put = dto::PutObjectOutput {
            e_tag: Some(dto::ETag::Strong(etag)),
            checksum_type: checksum.checksum_type,
            server_side_encryption: attributes::encryption(is_encrypted),
            version_id: (!change.version_id.is_null()).then(|| change.version_id.to_string()),
            ..dto::PutObjectOutput::default()
        };
        spellings::remember(call, place).await?;
        let delivered = write.deliver(call, change, self.again).await?;
        if delivered.left_out.is_some() || delivered.path.is_some() {
            put.version_id = None;
        }
        Ok(with_checksum!(checksum => put))
    }
}

fn unencrypted_error(place: &Place) -> Refusal {
    let reason = "its policy does not encrypt; change the policy, or do not ask for AES256";
    Refusal::new(Code::InvalidRequest, format!("capsule {}: {reason}", place.path))
}

pub(crate) async fn put(call: Call, input: dto::PutObjectInput) -> Answer<dto::PutObjectOutput> {
    let (payload, body) = Payload::of(&call, input.body)?;
    let place = Place::resolve(&call, &input.bucket, &input.key).await?;
    let mut plan = Plan::of(&call.headers, input.metadata)?;
    plan.check(&call, &place).await?;
    payload.compute(plan.algorithm);
    let write = Write::begin(&call, place, Conditions::of(&call.headers)).await?;
    let (change, digests) =
        store(&call, &write.place, plan.attributes.clone(), payload, body).await?;
    plan.notes.set_checksum(&digests.checksum, &digests.etag());
    plan.commit(&call, &write, change, digests.etag()).await
}

/// Stores `body`, and seals it after verifying its length and checksums. The ETag defaults to the MD5.
pub(crate) async fn store(
    call: &Call,
    place: &Place,
    mut attributes: Attributes,
    payload: Payload,
    body: Body,
) -> Answer<(Change, Digests)> {
    let Call { capsules, context, .. } = call;
    let size = payload.claimed_length();
    let body = payload.watch(body);
    let announced = Announced { size, attributes: attributes.clone(), upload: None };
    let received = capsules.receive(context, &place.path, place.is_raw, announced, body).await;
    let received = camera::noting_failure(call, place, received).await?;
    let digests = payload.verify()?;
    attributes.etag.get_or_insert_with(|| digests.etag());
    Ok((capsules.seal(context, &received, attributes).await?, digests))
}
