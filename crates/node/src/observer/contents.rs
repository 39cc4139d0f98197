//! Fetches the chunks, keys and results that an observer needs to apply entries.

use super::{Observer, follow::Records};
use althing_capsules::{GET_KEYS, Outside, limits::CHUNK_BYTES_MAX};
use althing_client::Endpoint;
use althing_protocol::{Error, Hash, PublicKey, Result, SYS, phrases, v1};
use futures::{FutureExt, future::BoxFuture};
use std::time::Duration;
use tokio::time::timeout;

/// The timeout for one node's response.
const ANSWER_WAIT: Duration = Duration::from_secs(60);
/// Response size limit. A stored chunk is slightly larger than its plaintext.
const ANSWER_BYTES_MAX: usize = 2 * CHUNK_BYTES_MAX;

impl Outside for Observer {
    fn chunk(&self, id: Hash, name: Hash) -> BoxFuture<'_, Result<Vec<u8>>> {
        self.first_answer(move |node| async move {
            let stored = get(node, format!("/v1/contents/{id}/{name}")).await?;
            let is_whole = Hash::of(&stored) == name;
            is_whole
                .then_some(stored)
                .ok_or_else(|| Error::invalid(format!("chunk {name}: arrived damaged")))
        })
        .boxed()
    }

    fn keys(&self, own: PublicKey) -> BoxFuture<'_, Result<Vec<u8>>> {
        self.first_answer(move |node| get(node, format!("/v1/keys/{own}"))).boxed()
    }
}

impl Observer {
    /// Fetches a batch of log records with their results, starting at index `from`.
    pub(super) async fn results(&self, from: u64) -> Result<Vec<v1::LogRecord>> {
        self.first_answer(|node| results(node, from)).await
    }

    /// Tries each node in turn. Returns `denied` only if a node reports a missing grant for the realm keys. That error
    /// makes apply give up permanently, which must not happen for a revoked token.
    async fn first_answer<'a, T, F: Future<Output = Result<T>>>(
        &'a self,
        ask: impl Fn(&'a Endpoint) -> F,
    ) -> Result<T> {
        let mut failure = Error::unavailable("there is no node to ask");
        let nodes: Vec<_> = self.nodes_to_ask().map(|(node, _)| node).collect();
        for node in nodes {
            let answer = timeout(ANSWER_WAIT, ask(node)).await;
            match answer.unwrap_or_else(|_| Err(Error::unavailable("it is not responding"))) {
                Ok(answer) => return Ok(answer),
                Err(error) if lacks_grant_for_keys(&error) => {
                    return Err(error);
                }
                Err(error) => {
                    failure = Error::unavailable(format!("{}: {}", node.url, error.message))
                }
            }
        }
        Err(failure)
    }
}

async fn get(node: &Endpoint, path: String) -> Result<Vec<u8>> {
    node.get(&path).await?.all(ANSWER_BYTES_MAX).await
}

async fn results(node: &Endpoint, from: u64) -> Result<Vec<v1::LogRecord>> {
    let mut body = node.get(&format!("/v1/log?bytes&results&from={from}")).await?;
    let mut records = Records::default();
    while let Some(piece) = body.next().await? {
        let taken = records.take(&piece)?;
        if !taken.is_empty() {
            return Ok(taken);
        }
    }
    Err(Error::unavailable(format!("entry {from}: the node has not run it yet")))
}

/// Returns whether `error` reports a missing grant for the realm keys. Retrying on another node would not help.
fn lacks_grant_for_keys(error: &Error) -> bool {
    phrases::missing_grant(error).is_some_and(|grant| grant.name == format!("{SYS}/{GET_KEYS}"))
}
