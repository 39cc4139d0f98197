//! Verifies form signatures and policy conditions. s3s is not used, as it rejects forms 15 minutes after signing.

use super::reader::Fields;
use crate::{
    functions::Api,
    refusal::{Answer, Refusal},
};
use althing_protocol::Error;
use data_encoding::{BASE64, HEXLOWER};
use ring::hmac::{self, HMAC_SHA1_FOR_LEGACY_USE_ONLY, HMAC_SHA256, Key};
use s3s::{
    S3ErrorCode as Code,
    auth::SecretKey,
    post_policy::{PostPolicy, PostPolicyCondition as Condition},
};
use std::{ops::RangeInclusive, time::SystemTime};

/// The fields that need no condition in the policy.
const EXEMPT_FIELDS: [&str; 4] = ["policy", "signature", "awsaccesskeyid", "x-amz-signature"];

pub(super) fn field<'a>(fields: &'a Fields, name: &str) -> Answer<&'a str> {
    let value = fields.get(name).map(String::as_str).filter(|value| !value.is_empty());
    value.ok_or_else(|| {
        Refusal::argument(format!("field {name}: is missing; put it before the file"))
    })
}

/// The signature of a form, and the key that should have produced it.
struct Signature {
    secret: SecretKey,
    key: Key,
    /// Empty if the field could not be decoded.
    bytes: Vec<u8>,
}

/// Verifies the signature of the policy, and returns the secret that signed it.
pub(super) async fn signer(api: &Api, fields: &Fields) -> Answer<SecretKey> {
    if !fields.contains_key("policy") {
        let message = "form: has no policy; sign one, and send it before the file";
        return Err(Error::denied(message).into());
    }
    let signature = match fields.get("x-amz-credential") {
        Some(credential) => signature_v4(api, fields, credential).await?,
        None => signature_v2(api, fields).await?,
    };
    let policy = field(fields, "policy")?;
    if hmac::verify(&signature.key, policy.as_bytes(), &signature.bytes).is_err() {
        let message = "form: the signature does not match the policy; sign it again";
        return Err(Refusal::new(Code::SignatureDoesNotMatch, message));
    }
    Ok(signature.secret)
}

async fn signature_v4(api: &Api, fields: &Fields, credential: &str) -> Answer<Signature> {
    let parts: Vec<_> = credential.split('/').collect();
    let algorithm = field(fields, "x-amz-algorithm")?;
    // Require the exact scope format, or another request's signature could be used as the signing key.
    let ([access_key, _, _, "s3", "aws4_request"], "AWS4-HMAC-SHA256") = (&parts[..], algorithm)
    else {
        let message = "form: expected AWS4-HMAC-SHA256 and KEY/DATE/REGION/s3/aws4_request";
        return Err(Refusal::argument(message));
    };
    let bytes = HEXLOWER.decode(field(fields, "x-amz-signature")?.as_bytes()).unwrap_or_default();
    let secret = api.secret(access_key).await?;
    let mut key = Key::new(HMAC_SHA256, format!("AWS4{}", secret.expose()).as_bytes());
    for part in &parts[1..] {
        key = Key::new(HMAC_SHA256, hmac::sign(&key, part.as_bytes()).as_ref());
    }
    Ok(Signature { secret, key, bytes })
}

async fn signature_v2(api: &Api, fields: &Fields) -> Answer<Signature> {
    let bytes = BASE64.decode(field(fields, "signature")?.as_bytes()).unwrap_or_default();
    let secret = api.secret(field(fields, "awsaccesskeyid")?).await?;
    let key = Key::new(HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret.expose().as_bytes());
    Ok(Signature { secret, key, bytes })
}

/// Checks the fields against the policy, and returns the allowed file size range.
pub(super) fn check(fields: &Fields) -> Answer<RangeInclusive<u64>> {
    let policy = PostPolicy::from_base64(field(fields, "policy")?).map_err(|error| {
        let message = format!("policy: {error}; correct it, and sign it again");
        Refusal::new(Code::InvalidPolicyDocument, message)
    })?;
    let denied = |message: String| Err(Error::denied(message).into());
    if policy.expiration <= SystemTime::now().into() {
        return denied("policy: has expired; sign a new one".into());
    }
    let mut sizes = 0..=u64::MAX;
    let mut named = Vec::new();
    let sent = |name: &str| fields.get(name).map_or("", String::as_str);
    for condition in &policy.conditions {
        let (name, holds) = match condition {
            Condition::Eq { field, value } => (field, sent(field) == value),
            // Check every type in the list, since browsers use the last one.
            Condition::StartsWith { field, prefix } if field == "content-type" => {
                (field, sent(field).split(',').all(|it| it.trim().starts_with(prefix)))
            }
            Condition::StartsWith { field, prefix } => (field, sent(field).starts_with(prefix)),
            Condition::ContentLengthRange { min, max } => {
                sizes = *min.max(sizes.start())..=*max.min(sizes.end());
                continue;
            }
        };
        if !holds {
            return denied(format!(
                "field {name}: violates a condition of the policy; send an allowed value"
            ));
        }
        named.push(name);
    }
    let is_exempt = |name: &str| EXEMPT_FIELDS.contains(&name) || name.starts_with("x-ignore-");
    match fields.keys().find(|name| !is_exempt(name) && !named.contains(name)) {
        Some(name) => denied(format!("field {name}: has no condition in the policy; add one")),
        None => Ok(sizes),
    }
}
