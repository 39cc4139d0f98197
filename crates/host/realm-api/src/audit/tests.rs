//! Tests audit searches against a running realm.

use super::*;
use crate::testing::{key, options, put, realm, run};
use althing_protocol::{sys, v1};

/// Fetches every page of a search. Returns the records and the page count.
async fn all(realm: &Arc<Realm>, mut search: AuditInput) -> (Vec<AuditRecord>, usize) {
    let mut records = Vec::new();
    let mut pages = 0;
    loop {
        let page = page(Arc::clone(realm), Freshness::Local, search.clone()).await.unwrap();
        let at = if search.is_backwards() { 0 } else { records.len() };
        records.splice(at..at, page.records);
        pages += 1;
        match page.next {
            None => return (records, pages),
            Some(next) if search.is_backwards() => search.before = Some(next),
            Some(next) => search.since = Some(next),
        }
    }
}

/// Lets key 2 put below `prefix`. Returns the id of the grant.
async fn grant(realm: &Realm, prefix: &str) -> u64 {
    let grant = v1::Grant {
        subject: format!("key:{}", key(2).public()),
        program: "sys".into(),
        method: "put".into(),
        prefix: prefix.into(),
        ..v1::Grant::default()
    };
    // Second in its entry, so that the id has a nonzero position.
    let instructions = vec![sys::put("/before", ""), sys::grant(&grant)];
    realm.submit_as(&key(1), instructions).await.unwrap()[1].index << 8 | 1
}

fn puts(keys: impl IntoIterator<Item = String>) -> v1::Instruction {
    let put = |key: String| v1::Op {
        op: Some(v1::op::Op::Put(v1::Put { key: key.into(), value: Vec::new() })),
    };
    sys::txn(&v1::Txn { success: keys.into_iter().map(put).collect(), ..v1::Txn::default() })
}

#[tokio::test(flavor = "multi_thread")]
async fn recorded_grants_survive_a_restart_and_match_a_replay() {
    let dir = tempfile::tempdir().unwrap();
    let realm = realm(dir.path()).await;
    let wide = grant(&realm, "/a").await;
    let narrow = grant(&realm, "/a/b").await;
    let three = puts(["/a/1", "/a/b/1", "/a/2"].map(String::from));
    realm.submit_as(&key(2), vec![sys::put("/a/b/c", ""), three]).await.unwrap();
    // The founder passes intake, then revokes its own grant partway through the entry.
    let successor = v1::Grant {
        subject: format!("key:{}", key(3).public()),
        program: "*".into(),
        method: "*".into(),
        ..v1::Grant::default()
    };
    let last =
        vec![sys::grant(&successor), sys::revoke(narrow), sys::revoke(1), sys::put("/late", "")];
    realm.submit_as(&key(1), last).await.unwrap();

    let (records, _) = all(&realm, AuditInput::default()).await;
    let grants: Vec<_> = records.iter().map(|record| record.grants.clone().unwrap()).collect();
    assert_eq!(grants[4..6], [vec![narrow], vec![wide, narrow]]);
    assert_eq!(records[5].paths, ["/a/1", "/a/2", "/a/b/1"]);
    assert_eq!(grants[6..], [vec![1], vec![1], vec![1], vec![]]);
    assert!(records[9].failure.as_ref().unwrap().contains("lacks a grant"));
    let named = grants_named(&realm, &records).await.unwrap();
    let named: Vec<_> =
        named.iter().map(|one| (one.grant.prefix.as_deref(), one.revoked)).collect();
    assert_eq!(named, [(None, true), (Some("/a"), false), (Some("/a/b"), true)]);

    realm.shutdown().await.unwrap();
    drop(realm);
    let realm = Realm::open(options(dir.path())).await.unwrap();
    assert!(realm.status().unwrap().durable_index >= records[9].index);
    assert_eq!(all(&realm, AuditInput::default()).await.0, records);
    let forget = |record: &AuditRecord| AuditRecord { grants: None, ..record.clone() };
    let mut replayed: Vec<_> = records.iter().map(forget).collect();
    add_missing_grants(Arc::clone(&realm), &mut replayed).await.unwrap();
    assert_eq!(replayed, records);
    realm.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn pagination_returns_each_instruction_once_in_both_directions() {
    let dir = tempfile::tempdir().unwrap();
    let realm = realm(dir.path()).await;
    put(&realm, "small", 5).await;
    // Two of these entries fill a page, and together they exceed one read window.
    for n in 0..9 {
        run(&realm, puts((0..128).map(|k| format!("/large/{n}/{k:04080}")))).await;
    }
    for (limit, pages) in [(1, 14..20), (u64::MAX, 3..6)] {
        for is_backwards in [false, true] {
            let search = AuditInput {
                limit: Some(limit),
                backwards: Some(is_backwards),
                ..AuditInput::default()
            };
            let (records, count) = all(&realm, search).await;
            assert_eq!(records.len(), 14);
            assert!(records.is_sorted_by(|a, b| a.index < b.index));
            assert!(pages.contains(&count), "{count} pages of {limit}");
        }
    }
    let search = AuditInput { since: Some(u64::MAX), before: Some(0), ..AuditInput::default() };
    assert_eq!(all(&realm, search).await, (vec![], 1));
    realm.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn search_without_matches_stops_at_the_scan_limits() {
    let dir = tempfile::tempdir().unwrap();
    let realm = realm(dir.path()).await;
    let left_after = |entry: v1::Entry| {
        let entry = Some(prost::Message::encode_to_vec(&entry).into());
        let item = LogEntry { index: 0, term: 1, entry, result: None };
        let entries = (0..20_000).map(|index| LogEntry { index, ..item.clone() }).collect();
        let mut scan = Scan { left: 0..20_000, limit: usize::MAX, ..Scan::default() };
        scan.examine(&realm, entries).unwrap();
        scan.left.start
    };
    assert_eq!(left_after(v1::Entry::default()), SCANNED_ENTRIES_MAX);
    let large = v1::Entry { seed: vec![0; 1 << 20], ..v1::Entry::default() };
    assert_eq!(left_after(large), (SCANNED_BYTES_MAX >> 20) as u64);
    realm.shutdown().await.unwrap();
}
