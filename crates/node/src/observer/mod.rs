//! Observer mode: the node follows a realm without being a member, using only `GET` requests.
//!
//! ```text
//!   follow   streams entries, with failover               state    fetches the state if the log was cut
//!   vouch    compares chains with those that voters sign  house    the machines' status, as they report it
//!   images   programs that entries run                    found    creates the data directory
//!   contents chunks and keys that entries need
//! ```
//!
//! The token specifies the realm, its nodes' addresses and the trusted keys. The source node is untrusted: authors sign
//! their instructions, and voters sign the results.

mod contents;
mod follow;
mod found;
mod house;
mod images;
mod state;
mod vouch;

pub use found::{ObserveOptions, observe};

use crate::data_dir;
use crate::house::House;
use althing_client::{Endpoint, Token};
use althing_protocol::{Contact, Error, Head, Result};
use althing_realm::{Opening, Realm};
use data_encoding::BASE64;
use futures::future::FutureExt;
use parking_lot::Mutex;
use serde::Deserialize;
use std::path::Path;
use std::sync::Arc;
use std::time::Instant;
use tokio::task::JoinSet;
use vouch::Vouchers;

/// The maximum size of a JSON response, in bytes.
const JSON_BYTES_MAX: usize = 64 << 10;

/// The nodes that this observer reads from, and their latest reports.
pub(crate) struct Observer {
    /// Upstream nodes, in order of preference.
    nodes: Vec<(Endpoint, Contact)>,
    told: Mutex<Upstream>,
}

#[derive(Default)]
struct Upstream {
    /// Index into `nodes` of the current replication source.
    source: Option<usize>,
    /// When a node last sent anything.
    heard: Option<Instant>,
    /// The error from the last failed attempt.
    trouble: Option<Error>,
    house: Option<House>,
    vouchers: Vouchers,
}

/// Response body of `GET /v1/head`.
#[derive(Deserialize)]
struct SignedHead {
    index: u64,
    entry_chain: String,
    result_chain: String,
    signature: String,
}

impl Observer {
    /// Loads the observer, if the data directory belongs to one.
    pub(crate) fn load(dir: &Path) -> Result<Option<Arc<Self>>> {
        let path = data_dir::observed(dir);
        let text = data_dir::unless_missing(std::fs::read_to_string(&path), "read", &path)?;
        text.map(|text| Self::of(&Token::new(&text)).map(Arc::new)).transpose()
    }

    fn of(token: &Token) -> Result<Self> {
        let contacts = token.read()?.nodes().to_vec();
        let mut nodes: Vec<_> = Endpoint::of_token(token)?.into_iter().zip(contacts).collect();
        // Drop the realm-wide address. It is not a separate node, and each node's signature must count only once.
        nodes.retain(|(_, contact)| !althing_client::is_authority_id(&contact.key));
        if nodes.is_empty() {
            return Err(Error::invalid(
                "token: names no node to read from; use one that `althing invite --role observer` printed",
            ));
        }
        Ok(Self { nodes, told: Mutex::default() })
    }

    /// Registers this observer as the realm's source of read indices, images and results.
    pub(crate) fn guide(self: &Arc<Self>, opening: &Opening) {
        let guide = Arc::clone(self);
        let images = Arc::clone(self);
        let results = Arc::clone(self);
        opening.observes_by(
            Box::new(move || {
                let observer = Arc::clone(&guide);
                async move { observer.newest().await }.boxed()
            }),
            Box::new(move |hash, offset| {
                let observer = Arc::clone(&images);
                async move { observer.image(&hash, offset).await }.boxed()
            }),
            Box::new(move |from| {
                let observer = Arc::clone(&results);
                async move { observer.results(from).await }.boxed()
            }),
        );
    }

    /// Spawns the observer's tasks, which run until the returned set is dropped.
    pub(crate) fn start(self: &Arc<Self>, realm: &Arc<Realm>) -> JoinSet<()> {
        let mut tasks = JoinSet::new();
        tasks.spawn(follow::run(Arc::clone(self), Arc::clone(realm)));
        tasks.spawn(vouch::run(Arc::clone(self), Arc::clone(realm)));
        tasks.spawn(house::run(Arc::clone(self)));
        tasks
    }

    /// Fetches the index of the latest acknowledged entry.
    async fn newest(&self) -> Result<u64> {
        let head = self.ask_in_turn(|node, contact| head(node, contact, "read=linearizable")).await;
        head.map(|head| head.index).map_err(|error| {
            Error::unavailable(format!(
                "realm: no node reports its newest entry: {}; read what is here with --read local",
                error.message
            ))
        })
    }

    /// Tries each node in turn. Returns the first success, or the last error.
    async fn ask_in_turn<'a, T, F: Future<Output = Result<T>>>(
        &'a self,
        ask: impl Fn(&'a Endpoint, &'a Contact) -> F,
    ) -> Result<T> {
        let mut failure = Error::unavailable("there is no node to ask");
        for (node, contact) in self.nodes_to_ask() {
            match ask(node, contact).await {
                Ok(answer) => return Ok(answer),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    /// Iterates over all nodes, starting with the current replication source.
    fn nodes_to_ask(&self) -> impl Iterator<Item = &(Endpoint, Contact)> {
        let first = self.told.lock().source.unwrap_or(0);
        self.nodes.iter().cycle().skip(first).take(self.nodes.len())
    }
}

/// Fetches a node's signed chain hashes at an entry.
async fn head(node: &Endpoint, contact: &Contact, asked: &str) -> Result<Head> {
    let told: SignedHead = json(node, &format!("/v1/head?{asked}")).await?;
    let head = Head {
        index: told.index,
        entry_chain: told.entry_chain.parse()?,
        result_chain: told.result_chain.parse()?,
    };
    let signature = BASE64.decode(told.signature.as_bytes()).unwrap_or_default();
    let realm = node.token.read()?.realm().unwrap_or_default();
    head.verify(&realm, &contact.key, &signature)?;
    Ok(head)
}

async fn json<T: for<'de> Deserialize<'de>>(node: &Endpoint, path: &str) -> Result<T> {
    let body = node.get(path).await?.all(JSON_BYTES_MAX).await?;
    serde_json::from_slice(&body)
        .map_err(|error| Error::invalid(format!("answer of {} to {path}: {error}", node.url)))
}
