//! What the realm holds of a tree, in key order, read page by page.

use super::diff::Kept;
use crate::{context::Remote, pages::Pages};
use althing_node::outputs::kv::Item;
use althing_protocol::{Kind, Result};
use futures::{Stream, StreamExt as _, stream};
use serde_json::json;

/// The pairs whose keys begin with `prefix`.
pub(crate) fn below<'a>(
    remote: &'a Remote,
    prefix: &str,
) -> impl Stream<Item = Result<Kept>> + use<'a> {
    let pages = Pages::new(remote, prefix.as_bytes());
    // An error is the last item: whoever reads stops at it.
    stream::unfold(pages, page).flat_map(|page| {
        let items = match page {
            Ok(items) => items.iter().map(pair).collect(),
            Err(e) => vec![Err(e)],
        };
        stream::iter(items)
    })
}

async fn page(mut pages: Pages<'_>) -> Option<(Result<Vec<Item>>, Pages<'_>)> {
    let items = pages.next().await.transpose()?;
    Some((items, pages))
}

/// The pair of `key`, if there is one.
pub(crate) fn at(remote: &Remote, key: String) -> impl Stream<Item = Result<Kept>> {
    stream::once(async move {
        match remote.ask("query:kv.get.v1", json!({ "key": key })).await {
            Ok(item) => Some(pair(&item)),
            Err(e) if e.kind == Kind::NotFound => None,
            Err(e) => Some(Err(e)),
        }
    })
    .filter_map(|found| async { found })
}

fn pair(item: &Item) -> Result<Kept> {
    Ok(Kept { key: item.key_bytes()?, value: item.value_bytes()? })
}
