//! Reads a tree's records from the realm in key order, page by page.

use super::diff::StoredPair;
use althing_client::Client;
use althing_node::api::realm::{Item, KV_GET, KV_LIST, KvGetInput, KvListInput};
use althing_operations::{Freshness, text::text_or_base64};
use althing_protocol::{Kind, Result, limits};
use futures::{Stream, StreamExt as _, TryStreamExt as _, stream};

/// Streams the key-value pairs under `prefix`. An error ends the stream.
pub(crate) fn below<'a>(
    client: &'a Client,
    read: Freshness,
    prefix: &str,
) -> impl Stream<Item = Result<StoredPair>> + use<'a> {
    let limit = Some(limits::SCAN_PAIRS_MAX as u64);
    let first = KvListInput { prefix: Some(prefix.into()), limit, ..KvListInput::default() };
    let pages = stream::try_unfold(Some(first), move |input| async move {
        let Some(input) = input else { return Ok(None) };
        let page = client.send(KV_LIST, &input, read).await?;
        let last = page.items.last().filter(|_| page.more).map(Item::key_bytes).transpose()?;
        let next = last.map(text_or_base64).map(|(after, after_base64)| KvListInput {
            after,
            after_base64,
            ..input
        });
        Result::<_>::Ok(Some((stream::iter(page.items.iter().map(pair).collect::<Vec<_>>()), next)))
    });
    pages.try_flatten()
}

/// Reads the key-value pair at `key`, if it exists.
pub(crate) fn at(
    client: &Client,
    read: Freshness,
    key: String,
) -> impl Stream<Item = Result<StoredPair>> {
    stream::once(async move {
        match client.send(KV_GET, &KvGetInput { key: Some(key), key_base64: None }, read).await {
            Ok(item) => Some(pair(&item)),
            Err(e) if e.kind == Kind::NotFound => None,
            Err(e) => Some(Err(e)),
        }
    })
    .filter_map(|found| async { found })
}

fn pair(item: &Item) -> Result<StoredPair> {
    Ok(StoredPair { key: item.key_bytes()?, value: item.value_bytes()? })
}
