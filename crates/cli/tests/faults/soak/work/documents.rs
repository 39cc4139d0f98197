//! Workload that uploads and marks documents. The `vault` extension must move each marked one exactly once.

use super::{
    Work,
    capsules::{Content, difference},
};
use crate::{load::items, lots::Lots};
use althing_client::Client;
use althing_operations::Freshness;
use althing_protocol::Result;
use futures::future::BoxFuture;
use serde_json::json;
use std::collections::BTreeSet;

const VAULT: &str = "/vault/";

#[derive(Default)]
pub(super) struct Documents {
    requests: u64,
    /// The documents whose put was acknowledged.
    stored: Vec<u64>,
    /// The documents whose mark was acknowledged too.
    marked: BTreeSet<u64>,
}

fn content(number: u64) -> Content {
    Content { seed: !number, length: 500 }
}

/// Returns the document numbers in the vault. Panics on a duplicate, which would be named like `7-2`.
async fn in_vault(node: &Client) -> BTreeSet<u64> {
    let items = items(node, VAULT).await;
    let names = items.iter().map(|item| &item["key"].as_str().unwrap()[VAULT.len()..]);
    // Skip the metadata keys below each document.
    let names = names.filter(|name| !name.contains('/'));
    names.map(|name| name.parse().unwrap_or_else(|_| panic!("{VAULT}{name} exists"))).collect()
}

impl Work for Documents {
    fn name(&self) -> &'static str {
        "files for the extension"
    }

    fn step<'a>(&'a mut self, node: &'a Client, _: &'a mut Lots) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.requests += 1;
            let number = self.requests;
            let path = format!("/documents/{}", self.requests);
            content(number).put(node, &path).await?;
            self.stored.push(number);
            let mark = json!({"entry": path, "namespace": "vault", "fields": {"keep": true}});
            node.call("action:vdfs.update_metadata.v1", mark, Freshness::Linearizable).await?;
            self.marked.insert(number);
            Ok(())
        })
    }

    fn acknowledged(&self) -> usize {
        self.marked.len()
    }

    fn open<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, usize> {
        Box::pin(async move { self.marked.difference(&in_vault(node).await).count() })
    }

    fn differences<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let mut lines = Vec::new();
            for number in &self.stored {
                let from = format!("/documents/{number}");
                let to = format!("{VAULT}{number}");
                let whole = [Some(content(*number))];
                // If marking returned an error, the document may or may not move, at any time.
                if self.marked.contains(number) || difference(node, &from, &whole).await.is_some() {
                    lines.extend(difference(node, &to, &whole).await);
                    lines.extend(difference(node, &from, &[None]).await);
                }
            }
            lines
        })
    }
}
