//! A realm of one node, for this crate's unit tests.

use althing_protocol::{SecretKey, sys, v1};
use althing_realm::{Founding, Options, Realm};
use std::{path::Path, sync::Arc};

pub(crate) fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

pub(crate) fn options(dir: &Path) -> Options {
    Options { disk_low_water_bytes: 0, ..Options::new(dir) }
}

/// Creates a single-node realm with `key(1)` as founder.
pub(crate) async fn realm(dir: &Path) -> Arc<Realm> {
    let founding = Founding {
        name: "test".into(),
        founder: key(1).public(),
        node: key(200).public(),
        grants: Vec::new(),
    };
    Realm::create(&options(dir), founding).unwrap();
    Realm::open(options(dir)).await.unwrap()
}

/// Puts `count` keys, each in its own entry.
pub(crate) async fn put(realm: &Realm, name: &str, count: u8) {
    for n in 0..count {
        run(realm, sys::put(format!("/{name}/{n}"), [n])).await;
    }
}

pub(crate) async fn run(realm: &Realm, instruction: v1::Instruction) {
    let outcomes = realm.submit_as(&key(1), vec![instruction]).await.unwrap();
    for outcome in outcomes {
        assert!(matches!(outcome.result, Some(v1::outcome::Result::Output(_))), "{outcome:?}");
    }
}
