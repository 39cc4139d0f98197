//! Credentials are tokens. The access key is the token's public key, and the secret key is the token's secret.
//!
//! Requests carry only a signature, so the realm must store the secret to verify it. It is sealed with the realm keys.

use crate::{
    api,
    functions::Api,
    refusal::{Answer, Refusal},
};
use althing_capsules::{Capsules, Concluded, write_need};
use althing_keys::SECRETS;
use althing_operations::{Context, Freshness, Operation, Requirement, with};
use althing_protocol::{AccessToken, BEARER_PREFIX, Error, PublicKey, Result, SYS};
use s3s::{
    S3ErrorCode as Code, S3Result,
    auth::{S3Auth, SecretKey},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{collections::HashMap, sync::Arc};

const SECRET_BYTES_MAX: usize = 128;

/// Cache of unsealed secrets, keyed by access key.
pub(crate) type Secrets = parking_lot::Mutex<HashMap<String, CachedSecret>>;

#[derive(Clone)]
pub(crate) struct CachedSecret {
    secret: SecretKey,
    /// The log index at which this cache entry is valid, since any later entry may remove the secret.
    index: u64,
}

/// A token to enable for S3.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SealInput {
    /// A token that is valid on every node.
    pub token: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// Returns the operation that creates credentials, which also works on nodes that do not serve S3.
pub(crate) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![Operation::local_action(
        api::TOKEN_SEAL,
        "Stores a token's secret in the realm, sealed, so that every node accepts it as S3 credentials.",
        Requirement::new(SYS, "put").at_path("/.althing"),
        |input: &SealInput| Ok(write_need(SECRETS, input.sign)),
        with(capsules, seal),
    ).example(json!({"token": "althing_..."}))]
}

async fn seal(capsules: Arc<Capsules>, context: Context, input: SealInput) -> Result<Concluded> {
    let secret = AccessToken::secret_in(&input.token);
    if !secret.starts_with(BEARER_PREFIX) || secret.len() > SECRET_BYTES_MAX {
        return Err(Error::invalid("token: is malformed; create one with `althing token new`"));
    }
    let name = AccessToken::key_of(secret).public().to_string();
    let change = capsules.seal_secret(&name, secret.as_bytes()).await?;
    capsules.conclude(&context, change, input.sign).await
}

#[async_trait::async_trait]
impl S3Auth for Api {
    async fn get_secret_key(&self, access_key: &str) -> S3Result<SecretKey> {
        Ok(self.secret(access_key).await?)
    }
}

impl Api {
    /// Looks up the secret for verifying signatures from `access_key`.
    pub(crate) async fn secret(&self, access_key: &str) -> Answer<SecretKey> {
        let index = self.capsules.realm().view(Freshness::Local).await?.applied().index;
        let cached = self.secrets.lock().get(access_key).cloned();
        if let Some(cached) = cached
            && cached.index == index
            && self.gate.caller(cached.secret.expose()).is_some()
        {
            return Ok(cached.secret);
        }
        let name = access_key.parse::<PublicKey>().map_err(|_| unknown())?.to_string();
        // Retry with a linearizable read, since another node may have just created the token.
        for read in [Freshness::Local, Freshness::Linearizable] {
            let stored = self.capsules.keyring.secret(&name, read).await?;
            let secret = stored.as_ref().and_then(|bytes| str::from_utf8(bytes).ok());
            if let Some(secret) = secret.filter(|secret| self.gate.caller(secret).is_some()) {
                self.secrets.lock().retain(|_, cached| cached.index >= index);
                self.secrets.lock().insert(name, CachedSecret { secret: secret.into(), index });
                return Ok(secret.into());
            }
        }
        Err(unknown())
    }
}

pub(crate) fn unknown() -> Refusal {
    Refusal::new(
        Code::InvalidAccessKeyId,
        "access key: is unknown, or its token was revoked or has no grant; create one with `althing token new NAME --s3`",
    )
}
