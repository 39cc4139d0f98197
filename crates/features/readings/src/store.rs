//! Reads `sys` keys from a view, and packs writes into transactions.

use althing_protocol::{Result, limits, sys, v1};
use althing_state::View;

pub(crate) use althing_realm::{
    blocking,
    kv::{Stored, each, first, get},
    now_us,
};

/// Maximum size of the writes in one transaction, with headroom for the envelope.
const TXN_BYTES_MAX: usize = limits::INSTRUCTION_BYTES_MAX - (32 << 10);
/// The overhead of a write beyond its key and value, in bytes.
const OP_BYTES: usize = 64;

/// Lists the immediate subfolders of `prefix`. Reads one key per folder.
pub(crate) fn folders(view: &View, prefix: &str) -> Result<Vec<String>> {
    let mut names = Vec::new();
    let mut start = prefix.to_owned();
    while let Some(key) = first(view, prefix, start.as_bytes())? {
        let key = String::from_utf8_lossy(&key);
        let name = key[prefix.len()..].split_once('/').map(|(name, _)| name);
        // `0` is the character after `/`, so this skips to the next name.
        let next = name.map_or(format!("{key}\0"), |name| format!("{prefix}{name}0"));
        // A key that is not UTF-8 might not advance the scan.
        if std::mem::replace(&mut start, next) >= start {
            break;
        }
        names.extend(name.map(str::to_owned));
    }
    Ok(names)
}

/// A write, optionally conditional on the key's revision.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Write {
    pub(crate) key: String,
    /// None deletes the key.
    pub(crate) value: Option<Vec<u8>>,
    /// The key's expected revision, or 0 if it must not exist.
    pub(crate) after: Option<u64>,
}

impl Write {
    pub(crate) fn put(key: impl Into<String>, value: impl Into<Vec<u8>>) -> Self {
        Self { key: key.into(), value: Some(value.into()), after: None }
    }

    pub(crate) fn delete(key: impl Into<String>) -> Self {
        Self { key: key.into(), value: None, after: None }
    }

    fn bytes(&self) -> usize {
        2 * self.key.len() + self.value.as_ref().map_or(0, Vec::len) + OP_BYTES
    }
}

/// Drops the writes that change nothing, and makes the rest conditional on the values in `view`.
pub(crate) fn changing(view: &View, writes: Vec<Write>) -> Result<Vec<Write>> {
    let mut changing = Vec::new();
    for write in writes {
        let (value, modify) = get(view, &write.key)?.map(|it| (it.value, it.modify)).unzip();
        if value != write.value {
            changing.push(Write { after: Some(modify.unwrap_or(0)), ..write });
        }
    }
    Ok(changing)
}

/// Packs the writes, in order, into few transactions. Each is atomic.
pub(crate) fn transactions(writes: Vec<Write>) -> Vec<v1::Instruction> {
    fenced_transactions(writes, None)
}

/// Like [`transactions`], but makes each transaction conditional on `fence`.
pub(crate) fn fenced_transactions(
    writes: Vec<Write>,
    fence: Option<&v1::Condition>,
) -> Vec<v1::Instruction> {
    let mut transactions = Vec::new();
    let mut txn = v1::Txn::default();
    let mut bytes = 0;
    for write in writes {
        let is_full = txn.success.len() == limits::TXN_OPS_MAX;
        if is_full || bytes + write.bytes() > TXN_BYTES_MAX {
            transactions.push(std::mem::take(&mut txn));
            bytes = 0;
        }
        bytes += write.bytes();
        let Write { key, value, after } = write;
        txn.conditions.extend(after.map(|after| v1::Condition::unchanged(key.as_str(), after)));
        txn.success.push(match value {
            Some(value) => v1::Op::put(key, value),
            None => v1::Op::delete(key),
        });
    }
    transactions.push(txn);
    transactions.retain(|txn| !txn.success.is_empty());
    for txn in &mut transactions {
        txn.conditions.extend(fence.cloned());
    }
    transactions.iter().map(sys::txn).collect()
}
