//! Scratch keys, and their checkpoint encoding: the version, then length-prefixed keys and values.

use althing_protocol::{Error, Result, limits::JOB_CHECKPOINT_BYTES_MAX};
use std::collections::BTreeMap;

const VERSION: u8 = 1;

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Scratch {
    keys: BTreeMap<String, Vec<u8>>,
    /// Size of the checkpoint without its version.
    bytes: usize,
}

impl Scratch {
    pub(crate) fn get(&self, key: &str) -> Option<&[u8]> {
        self.keys.get(key).map(Vec::as_slice)
    }

    pub(crate) fn set(&mut self, key: String, value: Option<Vec<u8>>) -> Result<()> {
        let size = |value: Option<&[u8]>| {
            value.map_or(0, |value| 2 * size_of::<u32>() + key.len() + value.len())
        };
        let bytes = self.bytes - size(self.get(&key)) + size(value.as_deref());
        if size_of_val(&VERSION) + bytes > JOB_CHECKPOINT_BYTES_MAX {
            return Err(Error::invalid(format!(
                "scratch keys: would have more than {JOB_CHECKPOINT_BYTES_MAX} bytes; remove some"
            )));
        }
        self.bytes = bytes;
        match value {
            Some(value) => self.keys.insert(key, value),
            None => self.keys.remove(&key),
        };
        Ok(())
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = vec![VERSION];
        for field in self.keys.iter().flat_map(|(key, value)| [key.as_bytes(), value]) {
            bytes.extend((field.len() as u32).to_le_bytes());
            bytes.extend(field);
        }
        bytes
    }

    pub(crate) fn decode(checkpoint: &[u8]) -> Result<Self> {
        // The failure is transient, because a newer worker may know the version.
        let unknown = || {
            Error::unavailable(
                "checkpoint: this worker cannot read it; upgrade the worker, or submit a new job",
            )
        };
        let mut rest = match checkpoint {
            [] => checkpoint,
            [VERSION, rest @ ..] => rest,
            _ => return Err(unknown()),
        };
        let mut scratch = Self::default();
        while !rest.is_empty() {
            let key = field(&mut rest).and_then(|key| String::from_utf8(key).ok());
            let (key, value) = key.zip(field(&mut rest)).ok_or_else(unknown)?;
            scratch.set(key, Some(value))?;
        }
        Ok(scratch)
    }
}

fn field(bytes: &mut &[u8]) -> Option<Vec<u8>> {
    let (length, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    bytes.split_off(..u32::from_le_bytes(*length) as usize).map(Vec::from)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::{collection::vec, prelude::*, test_runner::RngSeed};

    #[test]
    fn scratch_data_cannot_exceed_the_checkpoint_size_limit() {
        let mut scratch = Scratch::decode(b"\x01\x01\0\0\0k\x02\0\0\0vv").unwrap();
        assert_eq!(scratch.get("k"), Some(&b"vv"[..]));
        scratch.set("k".into(), Some(vec![0; JOB_CHECKPOINT_BYTES_MAX - 10])).unwrap();
        assert!(scratch.set("k".into(), Some(vec![0; JOB_CHECKPOINT_BYTES_MAX - 9])).is_err());
        assert_eq!(scratch.encode().len(), JOB_CHECKPOINT_BYTES_MAX);
        assert!(Scratch::decode(&[VERSION + 1]).is_err());
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn keys_round_trip_through_a_checkpoint(writes in vec(("[aä]{0,2}", any::<Option<Vec<u8>>>()), 0..20)) {
            let mut scratch = Scratch::default();
            writes.into_iter().for_each(|(key, value)| scratch.set(key, value).unwrap());
            let bytes = scratch.encode();
            prop_assert_eq!(Scratch::decode(&bytes[..bytes.len() - 1]).is_ok(), scratch.keys.is_empty());
            prop_assert_eq!(Scratch::decode(&bytes).unwrap(), scratch);
        }
    }
}
