//! Where and how an app's data is stored. The functions that take a view block.
//!
//! ```text
//!   /.althing/nodes/app-data/APP/usage                   {"keys": 2, "bytes": 130}
//!   /.althing/nodes/app-data/APP/@BUCKET/POSITION-KEY    the format byte, then the value
//! ```
//!
//! BUCKET and KEY are percent-encoded. POSITION is a hash of the key. The cursor of `list-keys` is only a number, and
//! as a position it stays valid in later requests, on other members, and while keys are added or deleted.

use super::{BUCKET_BYTES_MAX, KEY_BYTES_MAX, VALUE_BYTES_MAX};
use crate::{api::AppDataUsage, record::decode};
use althing_protocol::{Error, Hash, NODE_ROLE, Result, SYS, v1};
use althing_realm::{View, kv};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use std::ops::ControlFlow;

pub(crate) const ROOT: &str = "/.althing/nodes/app-data";
/// Also keeps a value from being taken for the record of a file.
const FORMAT: u8 = 1;
/// Includes the dot, so that no name can spell the folder of sidecars.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_');
/// Few enough for a cursor to survive as a JavaScript number.
const POSITION_BYTES: usize = 6;
const POSITION_DIGITS: usize = 2 * POSITION_BYTES;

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

pub(super) fn pack(value: &[u8]) -> Result<Vec<u8>> {
    check_length("value", value.len(), VALUE_BYTES_MAX)?;
    Ok([&[FORMAT], value].concat())
}

pub(crate) fn unpack(stored: &[u8]) -> Result<&[u8]> {
    stored.strip_prefix(&[FORMAT]).ok_or_else(unreadable)
}

/// A bucket of one app.
#[derive(Clone)]
pub(super) struct Bucket {
    pub(super) app: String,
    prefix: String,
}

/// The parts of an item's realm key.
pub(crate) struct ItemName {
    pub(crate) bucket: String,
    pub(crate) key: String,
    position: u64,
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
        let prefix = format!("{}{}/", items_prefix(app), utf8_percent_encode(name, ESCAPED));
        Ok(Self { app: app.to_owned(), prefix })
    }

    pub(super) fn realm_key(&self, key: &str) -> Result<String> {
        check_length("key", key.len(), KEY_BYTES_MAX)?;
        let hash = Hash::of(key.as_bytes()).0;
        let position =
            hash[..POSITION_BYTES].iter().fold(0_u64, |sum, byte| (sum << 8) | u64::from(*byte));
        Ok(format!("{}{}", self.start_of(position), utf8_percent_encode(key, ESCAPED)))
    }

    fn start_of(&self, position: u64) -> String {
        format!("{}{position:0POSITION_DIGITS$x}-", self.prefix)
    }

    pub(super) fn get(&self, view: &View, key: &str) -> Result<Option<Vec<u8>>> {
        let stored = kv::get(view, &self.realm_key(key)?)?;
        stored.map(|stored| unpack(&stored.value).map(<[u8]>::to_vec)).transpose()
    }

    /// Lists `count` keys from the position `from`. Keys that share a position stay on one page.
    pub(super) fn keys(&self, view: &View, from: u64, count: usize) -> Result<KeyPage> {
        let mut page = KeyPage::default();
        if from >> (8 * POSITION_BYTES) > 0 {
            return Ok(page);
        }
        let mut last = None;
        kv::each(view, &self.prefix, Some(&self.start_of(from)), |realm_key, _| {
            let ItemName { key, position, .. } = ItemName::parse(&realm_key)?;
            if page.keys.len() >= count && last != Some(position) {
                page.next = Some(position);
                return Ok(ControlFlow::Break(()));
            }
            last = Some(position);
            page.keys.push(key);
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(page)
    }
}

impl ItemName {
    pub(crate) fn parse(realm_key: &[u8]) -> Result<Self> {
        let unescaped = |text: &str| percent_decode_str(text).decode_utf8().ok().map(String::from);
        let parts = |text: &str| {
            let (_, rest) = text.split_once("/@")?;
            let (bucket, rest) = rest.split_once('/')?;
            let (position, key) = rest.split_once('-')?;
            let position = u64::from_str_radix(position, 16).ok()?;
            Some(Self { bucket: unescaped(bucket)?, key: unescaped(key)?, position })
        };
        str::from_utf8(realm_key).ok().and_then(parts).ok_or_else(unreadable)
    }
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

    #[test]
    fn every_name_comes_back_from_a_key_inside_its_bucket() {
        let names =
            ["", "a", "A", "/", "a/", "a%2F", "../b", ".vdfs", "/@", "-", "\0", "é", "e\u{301}"];
        for name in names {
            for key in names {
                let realm_key = Bucket::new("shop", name).unwrap().realm_key(key).unwrap();
                let item = ItemName::parse(realm_key.as_bytes()).unwrap();
                assert_eq!((item.bucket.as_str(), item.key.as_str()), (name, key));
                assert!(realm_key.is_ascii() && capsules::attached(&realm_key).is_none());
                for other in names {
                    let prefix = Bucket::new("shop", other).unwrap().prefix;
                    assert_eq!(realm_key.starts_with(&prefix), other == name);
                }
            }
        }
    }

    #[test]
    fn the_longest_names_fit_into_a_realm_key() {
        let app = "a".repeat(limits::PROGRAM_ID_BYTES_MAX);
        let bucket = Bucket::new(&app, &"/".repeat(BUCKET_BYTES_MAX)).unwrap();
        assert!(
            bucket.realm_key(&"/".repeat(KEY_BYTES_MAX)).unwrap().len() <= limits::KEY_BYTES_MAX
        );
        assert!(bucket.realm_key(&"a".repeat(KEY_BYTES_MAX + 1)).is_err());
        assert!(Bucket::new(&app, &"a".repeat(BUCKET_BYTES_MAX + 1)).is_err());
    }

    #[test]
    fn no_value_is_stored_as_the_record_of_a_file() {
        let record = b"\xffcapsule\x01\0\0\0\0";
        assert!(capsules::split(record).is_some());
        assert!(capsules::split(&pack(record).unwrap()).is_none());
    }
}
