//! Where and how an app's data is stored. The functions that take a view block.
//!
//! ```text
//!   /.althing/nodes/app-data/APP/usage           {"keys": 2, "bytes": 430}
//!   /.althing/nodes/app-data/APP/@BUCKET/ITEM    format byte, length of the sealed name, sealed name, sealed value
//! ```
//!
//! Grants do not reach into the log, so only the realm keys open names and values: BUCKET and ITEM are keyed hashes.
//! The name has its own seal, so that a listing decrypts no values.
//!
//! The first digits of ITEM are its position. The cursor of `list-keys` is only a number, and as a position it stays
//! valid in later requests, on other members, and while keys are added or deleted.

use super::{BUCKET_BYTES_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX};
use crate::{
    api::AppDataUsage,
    record::{decode, encode},
};
use althing_keys::Sealer;
use althing_protocol::{Error, NODE_ROLE, Result, SYS, v1};
use althing_realm::{View, kv};
use data_encoding::HEXLOWER;
use serde::{Deserialize, Serialize};
use std::ops::ControlFlow;

pub(crate) const ROOT: &str = "/.althing/nodes/app-data";
/// Also keeps a value from being taken for the record of a file.
const FORMAT: u8 = 1;
const HASH_BYTES: usize = 16;
/// Few enough for a cursor to survive as a JavaScript number.
const POSITION_DIGITS: usize = 12;
/// The encryption contexts. The item's realm key follows, so that no item opens in another's place.
const NAME_CONTEXT: &str = "app item name v1";
const VALUE_CONTEXT: &str = "app item value v1";
/// At most this many bytes of a transaction go to an item's realm key, its condition and its seals.
const ITEM_OVERHEAD_BYTES: usize = 640;

/// The grant that closes the data of all apps to wider grants, such as the household's.
pub(crate) fn reservation() -> v1::Grant {
    v1::Grant {
        subject: format!("role:{NODE_ROLE}"),
        program: SYS.into(),
        method: "get|list".into(),
        prefix: ROOT.into(),
        exclusive: true,
        expires_us: 0,
    }
}

pub(crate) fn usage_key(app: &str) -> String {
    format!("{ROOT}/{app}/usage")
}

/// The prefix of the items in all buckets of `app`.
pub(crate) fn items_prefix(app: &str) -> String {
    format!("{ROOT}/{app}/@")
}

pub(crate) fn usage(view: &View, app: &str) -> Result<AppDataUsage> {
    let key = usage_key(app);
    kv::get(view, &key)?.map_or(Ok(AppDataUsage::default()), |stored| decode(&key, &stored.value))
}

/// A bucket of one app.
#[derive(Clone)]
pub(super) struct Bucket {
    pub(super) app: String,
    name: String,
}

/// What an app calls one of its items.
#[derive(Serialize, Deserialize)]
pub(crate) struct ItemName {
    pub(crate) bucket: String,
    pub(crate) key: String,
}

/// Some keys of a bucket, and the position of the next one.
#[derive(Default)]
pub(super) struct KeyPage {
    pub(super) keys: Vec<String>,
    pub(super) next: Option<u64>,
}

impl Bucket {
    pub(super) fn new(app: &str, name: &str) -> Result<Self> {
        check_length("bucket's name", name.len(), BUCKET_BYTES_MAX)?;
        Ok(Self { app: app.to_owned(), name: name.to_owned() })
    }

    pub(super) fn item(&self, key: &str) -> Result<ItemName> {
        check_length("key", key.len(), KEY_BYTES_MAX)?;
        Ok(ItemName { bucket: self.name.clone(), key: key.to_owned() })
    }

    pub(super) fn get(&self, view: &View, sealer: &Sealer, key: &str) -> Result<Option<Vec<u8>>> {
        let realm_key = self.item(key)?.realm_key(sealer, &self.app);
        let Some(stored) = kv::get(view, &realm_key)? else { return Ok(None) };
        SealedItem::parse(realm_key.as_bytes(), &stored.value)?.value(sealer).map(Some)
    }

    /// Lists `count` keys from the position `from`. Keys that share a position stay on one page.
    pub(super) fn keys(
        &self,
        view: &View,
        sealer: &Sealer,
        from: u64,
        count: usize,
    ) -> Result<KeyPage> {
        let mut page = KeyPage::default();
        if from >> (4 * POSITION_DIGITS) > 0 {
            return Ok(page);
        }
        let prefix = bucket_prefix(sealer, &self.app, &self.name);
        let start = format!("{prefix}{from:0POSITION_DIGITS$x}");
        let mut last = None;
        kv::each(view, &prefix, Some(&start), |realm_key, stored| {
            let item = SealedItem::parse(&realm_key, &stored.value)?;
            let position = item.position().ok_or_else(unreadable)?;
            if page.keys.len() >= count && last != Some(position) {
                page.next = Some(position);
                return Ok(ControlFlow::Break(()));
            }
            last = Some(position);
            page.keys.push(item.name(sealer)?.key);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(page)
    }
}

impl ItemName {
    pub(super) fn realm_key(&self, sealer: &Sealer, app: &str) -> String {
        with_hash(sealer, &bucket_prefix(sealer, app, &self.bucket), &self.key)
    }

    /// An upper bound on what the item takes in a transaction, besides its value.
    pub(super) fn transaction_bytes(&self) -> usize {
        ITEM_OVERHEAD_BYTES + encode(self).len()
    }

    /// Returns the bytes to store at `realm_key`.
    pub(super) fn seal(&self, sealer: &Sealer, realm_key: &str, value: &[u8]) -> Result<Vec<u8>> {
        let name = sealer.seal(&format!("{NAME_CONTEXT}{realm_key}"), &encode(self))?;
        let length = u16::try_from(name.len())
            .map_err(|_| Error::internal("the name of an app's item is too long to store"))?;
        let mut stored = vec![FORMAT];
        stored.extend(length.to_be_bytes());
        stored.extend(name);
        stored.extend(sealer.seal(&format!("{VALUE_CONTEXT}{realm_key}"), value)?);
        Ok(stored)
    }
}

fn bucket_prefix(sealer: &Sealer, app: &str, bucket: &str) -> String {
    with_hash(sealer, &items_prefix(app), bucket) + "/"
}

/// Appends a hash of `name`. It covers `prefix` too, so that one app's names reveal nothing about another's.
fn with_hash(sealer: &Sealer, prefix: &str, name: &str) -> String {
    let hash = sealer.hash_name(format!("{prefix}\0{name}").as_bytes());
    format!("{prefix}{}", HEXLOWER.encode(&hash.0[..HASH_BYTES]))
}

/// An item as it is stored.
pub(crate) struct SealedItem<'a> {
    realm_key: &'a str,
    name: &'a [u8],
    value: &'a [u8],
}

impl<'a> SealedItem<'a> {
    pub(crate) fn parse(realm_key: &'a [u8], stored: &'a [u8]) -> Result<Self> {
        let [FORMAT, high, low, rest @ ..] = stored else { return Err(unreadable()) };
        let length = usize::from(u16::from_be_bytes([*high, *low]));
        let (name, value) = rest.split_at_checked(length).ok_or_else(unreadable)?;
        let realm_key = str::from_utf8(realm_key).map_err(|_| unreadable())?;
        Ok(Self { realm_key, name, value })
    }

    pub(crate) fn name(&self, sealer: &Sealer) -> Result<ItemName> {
        let name = self.unseal(sealer, NAME_CONTEXT, self.name)?;
        serde_json::from_slice(&name).map_err(|_| unreadable())
    }

    pub(crate) fn value(&self, sealer: &Sealer) -> Result<Vec<u8>> {
        self.unseal(sealer, VALUE_CONTEXT, self.value)
    }

    fn unseal(&self, sealer: &Sealer, context: &str, sealed: &[u8]) -> Result<Vec<u8>> {
        let plain = sealer.unseal(&format!("{context}{}", self.realm_key), sealed)?;
        plain.map(|mut plain| std::mem::take(&mut *plain)).ok_or_else(unreadable)
    }

    fn position(&self) -> Option<u64> {
        let (_, hash) = self.realm_key.rsplit_once('/')?;
        u64::from_str_radix(hash.get(..POSITION_DIGITS)?, 16).ok()
    }
}

pub(super) fn check_value(value: &[u8]) -> Result<()> {
    check_length("value", value.len(), VALUE_BYTES_MAX)
}

fn check_length(thing: &str, bytes: usize, bytes_max: usize) -> Result<()> {
    if bytes > bytes_max {
        return Err(Error::invalid(format!(
            "the {thing} has {bytes} bytes, and the limit is {bytes_max}; use a shorter one"
        )));
    }
    Ok(())
}

fn unreadable() -> Error {
    Error::conflict(format!(
        "an item below {ROOT} cannot be read; run the same version on all nodes, or undo any manual change"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{capsules, limits};
    use althing_test_host::TestHost;
    use std::collections::BTreeSet;

    async fn sealer() -> Sealer {
        let node = TestHost::new(Vec::new()).with_capsules().node().await;
        let capsules = node.capsules();
        capsules.keyring.provide_keys().await.unwrap();
        let view = node.realm.local_view();
        capsules.keyring.sealer(&view).unwrap()
    }

    #[tokio::test]
    async fn each_item_has_its_own_key_and_opens_only_there() {
        let sealer = sealer().await;
        let names = ["", "a", "A", "/", "a/", ".vdfs", "/@", "\0", "é", "e\u{301}"];
        let mut positions = BTreeSet::new();
        for (bucket, key) in names.into_iter().flat_map(|bucket| names.map(|key| (bucket, key))) {
            let name = Bucket::new("shop", bucket).unwrap().item(key).unwrap();
            let realm_key = name.realm_key(&sealer, "shop");
            let stored = name.seal(&sealer, &realm_key, b"milk").unwrap();
            assert!(capsules::attached(&realm_key).is_none() && capsules::split(&stored).is_none());

            let item = SealedItem::parse(realm_key.as_bytes(), &stored).unwrap();
            assert_eq!(encode(&item.name(&sealer).unwrap()), encode(&name));
            assert_eq!(item.value(&sealer).unwrap(), b"milk");

            let other_key = name.realm_key(&sealer, "diary");
            let copy = SealedItem::parse(other_key.as_bytes(), &stored).unwrap();
            assert!(copy.name(&sealer).is_err() && copy.value(&sealer).is_err());
            assert!(positions.insert(item.position()) && positions.insert(copy.position()));
        }
    }

    #[tokio::test]
    async fn the_longest_names_stay_within_their_estimate() {
        let sealer = sealer().await;
        let app = "a".repeat(limits::PROGRAM_ID_BYTES_MAX);
        let bucket = Bucket::new(&app, &"\0".repeat(BUCKET_BYTES_MAX)).unwrap();
        let name = bucket.item(&"\0".repeat(KEY_BYTES_MAX)).unwrap();
        let realm_key = name.realm_key(&sealer, &app);
        let stored = name.seal(&sealer, &realm_key, b"").unwrap();
        assert!(2 * realm_key.len() + stored.len() <= name.transaction_bytes());
        assert!(bucket.item(&"a".repeat(KEY_BYTES_MAX + 1)).is_err());
        assert!(Bucket::new(&app, &"a".repeat(BUCKET_BYTES_MAX + 1)).is_err());
    }
}
