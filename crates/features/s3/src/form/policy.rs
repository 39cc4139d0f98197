//! The signature and the conditions of a form. s3s would refuse a form 15 minutes after it was signed.

use super::reader::Fields;
use crate::{
    functions::Api,
    refusal::{Answer, Refusal},
    screen::has,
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

pub(super) fn field<'a>(fields: &'a Fields, name: &str) -> Answer<&'a str> {
    let value = fields.get(name).map(String::as_str).filter(|value| !value.is_empty());
    value.ok_or_else(|| {
        Refusal::argument(format!("field {name}: is missing; put it before the file"))
    })
}

/// The secret that has signed the policy, in version 4 or 2.
pub(super) async fn signer(api: &Api, fields: &Fields) -> Answer<SecretKey> {
    if !fields.contains_key("policy") {
        let message = "form: has no policy; sign one, and send it before the file";
        return Err(Error::denied(message).into());
    }
    let (secret, key, signature) = if let Some(credential) = fields.get("x-amz-credential") {
        let (parts, algorithm) =
            (Vec::from_iter(credential.split('/')), field(fields, "x-amz-algorithm")?);
        // With a scope of any length, the signature of another request could serve as the key.
        let ([access_key, _, _, "s3", "aws4_request"], "AWS4-HMAC-SHA256") =
            (&parts[..], algorithm)
        else {
            let message = "form: wants AWS4-HMAC-SHA256, and KEY/DATE/REGION/s3/aws4_request";
            return Err(Refusal::argument(message));
        };
        let signature = HEXLOWER.decode(field(fields, "x-amz-signature")?.as_bytes());
        let secret = api.secret(access_key).await?;
        let first = Key::new(HMAC_SHA256, format!("AWS4{}", secret.expose()).as_bytes());
        let next = |key: Key, part: &&str| {
            Key::new(HMAC_SHA256, hmac::sign(&key, part.as_bytes()).as_ref())
        };
        (secret, parts[1..].iter().fold(first, next), signature)
    } else {
        let signature = BASE64.decode(field(fields, "signature")?.as_bytes());
        let secret = api.secret(field(fields, "awsaccesskeyid")?).await?;
        let key = Key::new(HMAC_SHA1_FOR_LEGACY_USE_ONLY, secret.expose().as_bytes());
        (secret, key, signature)
    };
    let verdict =
        hmac::verify(&key, field(fields, "policy")?.as_bytes(), &signature.unwrap_or_default());
    let message = "form: its signature is not that of its policy; sign it again";
    verdict.map(|()| secret).map_err(|_| Refusal::new(Code::SignatureDoesNotMatch, message))
}

/// Checks the fields against the policy. Returns the sizes that the file may have.
pub(super) fn check(fields: &Fields) -> Answer<RangeInclusive<u64>> {
    let policy = PostPolicy::from_base64(field(fields, "policy")?).map_err(|error| {
        let message = format!("policy: {error}; correct it, and sign it again");
        Refusal::new(Code::InvalidPolicyDocument, message)
    })?;
    let denied = |message: String| Err(Error::denied(message).into());
    if policy.expiration <= SystemTime::now().into() {
        return denied("policy: has expired; sign a new one".into());
    }
    let (mut sizes, mut named) = (0..=u64::MAX, Vec::new());
    let sent = |name: &str| fields.get(name).map_or("", String::as_str);
    for condition in &policy.conditions {
        let (name, holds) = match condition {
            Condition::Eq { field, value } => (field, sent(field) == value),
            // A browser takes the last type of a list.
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
                "field {name}: breaks a condition of the policy; send an allowed value"
            ));
        }
        named.push(name);
    }
    let is_free = |name: &str| {
        has("policy signature awsaccesskeyid x-amz-signature", name)
            || name.starts_with("x-ignore-")
    };
    match fields.keys().find(|name| !is_free(name) && !named.contains(name)) {
        Some(name) => denied(format!("field {name}: has no condition in the policy; add one")),
        None => Ok(sizes),
    }
}
