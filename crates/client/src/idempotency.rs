//! Retries the actions that a node signs for a token.

use crate::{
    Client,
    retry::{is_refusal, is_transient, retry, was_not_begun},
};
use althing_operations::Freshness;
use althing_protocol::{
    Error, Result,
    idempotency::{KEY_HEADER, RELEASE_HEADER},
};
use serde_json::{Value, json};
use std::sync::OnceLock;
use tonic::metadata::MetadataMap;

const PING: &str = "query:node.ping.v1";

fn metadata(name: &'static str, key: &str) -> Result<MetadataMap> {
    let mut metadata = MetadataMap::new();
    metadata
        .insert(name, key.parse().map_err(|_| Error::internal("idempotency key: is not ASCII"))?);
    Ok(metadata)
}

impl Client {
    /// The previous release ignores a key, so the client must know this before its first attempt.
    pub(crate) async fn takes_keys(&self) -> Result<bool> {
        let ask = || async {
            let pong = self.call_remote(PING, &json!({}), Freshness::Local, is_transient).await?;
            Ok(pong["takes_idempotency_keys"] == true)
        };
        self.takes_keys.get_or_try_init(ask).await.copied()
    }

    /// Sends a replicated action until it is answered. It takes effect once.
    pub(crate) async fn call_once(&self, operation: &str, input: &Value) -> Result<Value> {
        let key = format!("{:032x}", rand::random::<u128>());
        let keyed = metadata(KEY_HEADER, &key)?;
        let doubt = OnceLock::new();
        let attempt = || async {
            let answer = self.attempt(operation, input, Freshness::default(), &keyed).await;
            if let Some(error) = answer.as_ref().err().filter(|error| !is_refusal(error)) {
                doubt.get_or_init(|| error.clone());
            }
            answer
        };
        let answer = retry(self.options.retry, is_transient, attempt).await.answer;
        // An attempt that got no answer may still be on its way, and must find the key.
        if let Some(doubt) = doubt.into_inner() {
            // A busy node says nothing about that attempt.
            return answer.map_err(|error| if was_not_begun(&error) { doubt } else { error });
        }
        let release = metadata(RELEASE_HEADER, &key)?;
        // Without this, the realm forgets the key after a day.
        let _ = self.attempt(PING, &json!({}), Freshness::Local, &release).await;
        answer
    }
}
