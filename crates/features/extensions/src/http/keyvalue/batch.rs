//! Turns an app's writes into one transaction, which takes effect only if nothing that it read has changed.

use super::{
    STORED_BYTES_MAX, STORED_KEYS_MAX,
    layout::{self, ItemName, SealedItem},
};
use crate::{api::AppDataUsage, record::encode};
use althing_context::Transaction;
use althing_keys::Sealer;
use althing_protocol::{
    Error, Hash, Result,
    limits::{INSTRUCTION_BYTES_MAX, TXN_OPS_MAX},
};
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize};
use std::str::FromStr;

/// One operation of each transaction may update the usage.
const WRITES_MAX: usize = TXN_OPS_MAX - 1;
/// Leaves room for the usage, the counters and the encoding.
const BYTES_MAX: usize = INSTRUCTION_BYTES_MAX - (64 << 10);
/// Up to this size, sealing a value costs less than a switch of threads.
const SMALL_VALUE_BYTES: usize = 4 << 10;

/// A change to one item.
#[derive(Serialize, Deserialize)]
pub(super) struct ItemWrite {
    pub(super) name: ItemName,
    pub(super) change: ItemChange,
}

impl ItemWrite {
    pub(super) fn is_small(&self) -> bool {
        self.change.value().len() <= SMALL_VALUE_BYTES
    }
}

#[derive(Serialize, Deserialize)]
pub(super) enum ItemChange {
    Set(#[serde(with = "base64")] Vec<u8>),
    Delete,
    Increment(u64),
    /// An increment of a counter that has a sign.
    Add(i64),
    /// Sets the value if the old one has this hash, or is missing as well.
    Swap(Option<[u8; 32]>, #[serde(with = "base64")] Vec<u8>),
}

impl ItemChange {
    fn value(&self) -> &[u8] {
        match self {
            Self::Set(value) | Self::Swap(_, value) => value,
            Self::Delete | Self::Increment(_) | Self::Add(_) => &[],
        }
    }
}

/// The result of some writes, by the last one: the bits of the new count, or 1 if a swap took place.
pub(super) type Count = Option<u64>;

/// How much of a transaction is taken.
#[derive(Default)]
pub(super) struct BatchSize {
    writes: usize,
    bytes: usize,
}

impl BatchSize {
    /// Counts `write`, and returns whether everything so far fits.
    pub(super) fn add(&mut self, write: &ItemWrite) -> bool {
        self.writes += 1;
        self.bytes += write.name.transaction_bytes() + write.change.value().len();
        self.writes <= WRITES_MAX && self.bytes <= BYTES_MAX
    }
}

/// A transaction under construction. Its methods block.
pub(super) struct Batch<'a> {
    view: &'a View,
    sealer: Sealer,
    app: &'a str,
    usage_key: String,
    stored_usage: AppDataUsage,
    usage: AppDataUsage,
    transaction: Transaction,
}

impl<'a> Batch<'a> {
    pub(super) fn new(view: &'a View, sealer: Sealer, app: &'a str) -> Result<Self> {
        let usage_key = layout::usage_key(app);
        let revision = kv::revision(view, &usage_key)?;
        let transaction = Transaction::default().expect(&usage_key, Some(revision));
        let usage = layout::usage(view, app)?;
        Ok(Self { view, sealer, app, usage_key, stored_usage: usage, usage, transaction })
    }

    /// Adds `writes` up to the first one that is refused.
    pub(super) fn add(&mut self, writes: &[ItemWrite]) -> Result<Count> {
        writes.iter().try_fold(None, |_, write| self.add_one(write))
    }

    fn add_one(&mut self, ItemWrite { name, change }: &ItemWrite) -> Result<Count> {
        let realm_key = name.realm_key(&self.sealer, self.app);
        let old = self.read(&realm_key)?;
        let seal = |value: &[u8]| name.seal(&self.sealer, &realm_key, value);
        let unseal =
            |stored: &[u8]| SealedItem::parse(realm_key.as_bytes(), stored)?.value(&self.sealer);
        let old_value = || old.as_deref().map(unseal).transpose();
        let (new, count) = match change {
            ItemChange::Set(value) => (Some(seal(value)?), None),
            ItemChange::Delete => (None, None),
            ItemChange::Increment(delta) => {
                let count = incremented(old_value()?.as_deref(), *delta, u64::checked_add)?;
                (Some(seal(count.to_string().as_bytes())?), Some(count))
            }
            ItemChange::Add(delta) => {
                let count = incremented(old_value()?.as_deref(), *delta, i64::checked_add)?;
                (Some(seal(count.to_string().as_bytes())?), Some(count.cast_unsigned()))
            }
            ItemChange::Swap(seen, _) if old_value()?.map(|it| Hash::of(&it).0) != *seen => {
                return Ok(None);
            }
            ItemChange::Swap(_, value) => (Some(seal(value)?), Some(1)),
        };
        let size = |value: &Vec<u8>| (realm_key.len() + value.len()) as u64;
        self.usage = replacing(self.usage, old.as_ref().map(size), new.as_ref().map(size))?;
        self.transaction.writes.insert(realm_key, new);
        Ok(count)
    }

    fn read(&mut self, realm_key: &str) -> Result<Option<Vec<u8>>> {
        if let Some(written) = self.transaction.writes.get(realm_key) {
            return Ok(written.clone());
        }
        let stored = kv::get(self.view, realm_key)?;
        let revision = stored.as_ref().map_or(0, |stored| stored.modify);
        self.transaction.expected.insert((realm_key.to_owned(), revision));
        Ok(stored.map(|stored| stored.value))
    }

    /// Returns `None` if every write was refused.
    pub(super) fn finish(self) -> Option<Transaction> {
        if self.transaction.writes.is_empty() {
            return None;
        }
        Some(match self.usage.keys {
            _ if self.usage == self.stored_usage => self.transaction,
            0 => self.transaction.delete(&self.usage_key),
            _ => self.transaction.put(&self.usage_key, encode(&self.usage)),
        })
    }
}

/// The draft does not say how a counter is stored. Like wasmtime, we use decimal text.
fn incremented<N: FromStr + Default>(
    value: Option<&[u8]>,
    delta: N,
    add: fn(N, N) -> Option<N>,
) -> Result<N> {
    let number = |value: &[u8]| str::from_utf8(value).ok()?.parse().ok();
    let count = value.map_or(Some(N::default()), number).ok_or_else(|| {
        Error::invalid(
            "the value to increment is not a decimal number; set it to one, or delete it",
        )
    })?;
    add(count, delta).ok_or_else(|| {
        Error::invalid("the counter would not fit into 64 bits; add less, or reset it")
    })
}

/// The usage after an item of size `old` gets size `new`. `None` stands for an absent item.
fn replacing(before: AppDataUsage, old: Option<u64>, new: Option<u64>) -> Result<AppDataUsage> {
    let after = AppDataUsage {
        keys: before.keys.saturating_sub(old.is_some().into()) + u64::from(new.is_some()),
        bytes: before.bytes.saturating_sub(old.unwrap_or(0)) + new.unwrap_or(0),
    };
    if new > old && (after.keys > STORED_KEYS_MAX || after.bytes > STORED_BYTES_MAX) {
        return Err(Error::exhausted(format!(
            "the app's storage is full, since it holds at most {STORED_KEYS_MAX} keys and {} MiB; delete some keys",
            STORED_BYTES_MAX >> 20
        )));
    }
    Ok(after)
}

mod base64 {
    use althing_operations::text::{decode_base64, encode_base64};
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&encode_base64(bytes))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<u8>, D::Error> {
        decode_base64("value", &String::deserialize(from)?).map_err(D::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_decimal_and_never_wrap() {
        assert_eq!(incremented(Some("2".as_bytes()), -3, i64::checked_add), Ok(-1));
        let incremented = |value: Option<&[u8]>, delta| incremented(value, delta, u64::checked_add);
        assert_eq!(incremented(None, 3), Ok(3));
        assert_eq!(incremented(Some("39".as_bytes()), 3), Ok(42));
        for value in ["", "-1", "milk", &u64::MAX.to_string()] {
            assert!(incremented(Some(value.as_bytes()), 1).is_err(), "{value}");
        }
    }

    #[test]
    fn a_full_store_refuses_only_growth() {
        let many = AppDataUsage { keys: STORED_KEYS_MAX, bytes: 100 };
        assert!(replacing(many, None, Some(1)).is_err());
        assert_eq!(replacing(many, Some(1), Some(2)), Ok(AppDataUsage { bytes: 101, ..many }));
        let large = AppDataUsage { keys: 1, bytes: STORED_BYTES_MAX };
        assert!(replacing(large, Some(1), Some(2)).is_err());
        assert_eq!(replacing(large, Some(2), Some(2)), Ok(large));
        assert_eq!(replacing(large, Some(STORED_BYTES_MAX), None), Ok(AppDataUsage::default()));
    }
}
