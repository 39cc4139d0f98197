//! Tests that each token sees the keys as it has spelled them.

use super::{BUCKET, OWNER, Server, WRITER, code};
use crate::{list, place::Place, spellings};
use althing_capsules::{
    Change,
    path::{composed, decomposed},
    spelling::SPELLINGS_MAX,
};
use althing_protocol::{Result, limits::TXN_OPS_MAX};
use s3s::dto;
use std::collections::BTreeSet;

impl Server {
    async fn spell(&self, key: &str) -> Result<()> {
        let call = self.call(WRITER);
        spellings::remember(&call, &Place::resolve(&call, BUCKET, key).await?).await
    }

    /// Lists the keys and folders of all pages.
    pub(super) async fn keys(&self, caller: u8, mut input: dto::ListObjectsV2Input) -> Vec<String> {
        let mut all = Vec::new();
        loop {
            let page = list::v2(self.call(caller), input.clone()).await.unwrap();
            let mut keys =
                Vec::from_iter(page.contents.unwrap().into_iter().filter_map(|it| it.key));
            assert!(keys.is_sorted() && page.key_count <= input.max_keys, "{keys:?}");
            keys.extend(page.common_prefixes.unwrap().into_iter().filter_map(|it| it.prefix));
            keys.sort();
            all.extend(keys);
            let Some(token) = page.next_continuation_token else { return all };
            input.continuation_token = Some(token);
        }
    }
}

/// What S3 lists for a bucket with `keys`.
fn expected(keys: &[String], prefix: &str, delimiter: Option<&str>) -> Vec<String> {
    let items = keys.iter().filter_map(|key| {
        let rest = key.strip_prefix(prefix)?;
        let item = delimiter.and_then(|it| rest.split_inclusive(it).next()).unwrap_or(rest);
        Some(format!("{prefix}{item}"))
    });
    Vec::from_iter(BTreeSet::from_iter(items))
}

#[tokio::test]
async fn each_token_lists_its_own_spelling_in_byte_order() {
    const KEYS: [&str; 14] = [
        "a", "b/ä", "b/z", "u", "v", "ü", "ü 2", "ü/", "ü/a", "ü/p", "ü/ö/a", "ü/ö/é", "ü/ö/f",
        "中",
    ];
    let forms = [composed, decomposed];
    for [stored, sent] in [forms, [decomposed, composed]] {
        let server = Server::new().await;
        server.admit_writer().await;
        for key in KEYS {
            server.put(&stored(key), "").await;
            server.spell(&sent(key)).await.unwrap();
        }
        for (caller, form) in [(OWNER, stored), (WRITER, sent)] {
            let keys = KEYS.map(|key| form(key).into_owned());
            for prefix in ["", "b/", "u", "ü", "ü/", "ü/ö"].map(form) {
                for (delimiter, limit) in [(None, 1), (None, 3), (Some("/"), 1), (Some("/"), 99)] {
                    let input = dto::ListObjectsV2Input {
                        bucket: BUCKET.into(),
                        prefix: Some(prefix.to_string()),
                        delimiter: delimiter.map(Into::into),
                        max_keys: Some(limit),
                        ..Default::default()
                    };
                    let listed = server.keys(caller, input.clone()).await;
                    assert_eq!(listed, expected(&keys, &prefix, delimiter), "{input:?}");
                }
            }
        }
    }
}

#[tokio::test]
async fn at_the_limit_only_spellings_of_missing_names_are_dropped() {
    let server = Server::new().await;
    server.admit_writer().await;
    server.put("ü", "text").await;
    let call = server.call(OWNER);
    let base = spellings::base(&server.call(WRITER));
    let paths = Vec::from_iter((0..SPELLINGS_MAX).map(|number| format!("/{BUCKET}/{number}é")));
    for paths in paths.chunks(TXN_OPS_MAX) {
        let put_all = |base: &str| {
            let keys = paths.iter().map(|path| format!("{base}{path}"));
            keys.fold(Change::default(), |change, key| change.put(&key, Vec::new()))
        };
        call.capsules.commit(&call.context, put_all("")).await.unwrap();
        call.capsules.commit_as_node(put_all(&base)).await.unwrap();
    }
    assert_eq!(code(server.spell("u\u{308}").await.map_err(Into::into)), "InvalidRequest");
    call.capsules.commit(&call.context, Change::default().delete(&paths[7])).await.unwrap();
    server.spell("u\u{308}").await.unwrap();
    assert_eq!(server.node.get(&format!("{base}{}", paths[7])).await, None);
    assert!(server.node.get(&format!("{base}{}", paths[0])).await.is_some());
}
