//! Shard encoding and decoding. See `docs/internals/shards.md` for the format.

use crate::{Chunk, layout::Stripe};
use althing_protocol::{Error, Hash, Result};
use bytes::Bytes;
use rustfs_erasure_codec::galois_8::ReedSolomon;
use std::{collections::BTreeMap, ops::Range};

const VERSION: u8 = 1;
/// Type tag, numbered after the chunk tags so that a shard never parses as a chunk.
const KIND: u8 = 2;
/// Length of the identifying header fields: version, kind, data, parity, index and chunk hash.
const TITLE_BYTES: usize = 5 + HASH_BYTES;
/// Total header length, including the chunk length field.
const HEAD_BYTES: usize = TITLE_BYTES + size_of::<u32>();
const HASH_BYTES: usize = size_of::<Hash>();
/// Per-shard overhead: header and trailing hash.
pub(crate) const FRAME_BYTES: usize = HEAD_BYTES + HASH_BYTES;

/// Shards of one stripe, keyed by index and already verified by [`is`].
pub(crate) type Shards = BTreeMap<u8, Bytes>;

fn title(name: Hash, stripe: Stripe, index: u8) -> Vec<u8> {
    [&[VERSION, KIND, stripe.data, stripe.parity, index][..], &name.0].concat()
}

/// Returns the payload size per shard. At least 1, because the codec rejects empty shards.
fn payload_bytes(chunk_bytes: usize, stripe: Stripe) -> usize {
    chunk_bytes.div_ceil(stripe.data.max(1).into()).max(1)
}

/// Reads the chunk length from a shard's header.
fn chunk_bytes(shard: &[u8]) -> Option<usize> {
    Some(u32::from_le_bytes(*shard.get(TITLE_BYTES..)?.first_chunk()?) as usize)
}

fn payload(shard: &[u8]) -> Range<usize> {
    HEAD_BYTES..shard.len() - HASH_BYTES
}

fn codec(stripe: Stripe) -> Result<ReedSolomon> {
    ReedSolomon::new(stripe.data.into(), stripe.parity.into()).map_err(failed)
}

fn failed(error: rustfs_erasure_codec::Error) -> Error {
    Error::internal(format!("erasure coding: {error:?}"))
}

/// Encodes a chunk into data shards followed by parity shards.
pub(crate) fn cut(chunk: &Chunk, stripe: Stripe) -> Result<Vec<Bytes>> {
    let codec = codec(stripe)?;
    let width = payload_bytes(chunk.bytes.len(), stripe);
    let mut pieces = chunk.bytes.chunks(width);
    let begin = |index| {
        let mut shard = Vec::with_capacity(FRAME_BYTES + width);
        shard.extend(title(chunk.name, stripe, index));
        shard.extend((chunk.bytes.len() as u32).to_le_bytes());
        shard.extend_from_slice(pieces.next().unwrap_or_default());
        shard.extend_from_slice(&vec![0; HEAD_BYTES + width - shard.len()]);
        shard
    };
    let mut shards: Vec<_> = (0..=u8::MAX).take(stripe.shards()).map(begin).collect();
    let payloads: Vec<_> = shards.iter_mut().map(|shard| &mut shard[HEAD_BYTES..]).collect();
    codec.encode(payloads).map_err(failed)?;
    let end = |mut shard: Vec<u8>| {
        shard.extend(Hash::of(&shard).0);
        Bytes::from(shard)
    };
    Ok(shards.into_iter().map(end).collect())
}

/// Whether `shard` is intact and matches `name`, `stripe` and `index`.
pub(crate) fn is(shard: &[u8], name: Hash, stripe: Stripe, index: u8) -> bool {
    let Some((hashed, hash)) = shard.split_last_chunk() else { return false };
    let width = chunk_bytes(hashed).map(|bytes| payload_bytes(bytes, stripe));
    hashed.starts_with(&title(name, stripe, index))
        && width.is_some_and(|width| hashed.len().checked_sub(HEAD_BYTES) == Some(width))
        && Hash::of(hashed) == Hash(*hash)
}

/// Rebuilds the chunk `name`. None if `shards` cannot reproduce it.
///
/// A memory fault before hashing leaves a wrong shard with a valid hash. So if there is a spare shard, each shard is
/// left out in turn.
pub(crate) fn join(name: Hash, stripe: Stripe, shards: &Shards) -> Option<Vec<u8>> {
    let without = |left_out: Option<&u8>| {
        let rest = shards.iter().filter(|(index, _)| Some(*index) != left_out);
        let chosen: Shards =
            rest.take(stripe.data.into()).map(|(index, shard)| (*index, shard.clone())).collect();
        decode(stripe, &chosen).filter(|chunk| Hash::of(chunk) == name)
    };
    without(None).or_else(|| shards.keys().find_map(|index| without(Some(index))))
}

fn decode(stripe: Stripe, shards: &Shards) -> Option<Vec<u8>> {
    let data = usize::from(stripe.data);
    let length = chunk_bytes(shards.values().next()?)?;
    let width = payload_bytes(length, stripe);
    if shards.len() < data || shards.values().any(|shard| shard.len() != FRAME_BYTES + width) {
        return None;
    }
    // Data shards come first, so the decoded chunk is a prefix of this buffer.
    let slots = data.max(usize::from(*shards.keys().last()?) + 1);
    let mut all = vec![0; slots * width];
    let mut payloads: Vec<_> = all.chunks_mut(width).map(|slot| (slot, false)).collect();
    for (index, shard) in shards {
        let (slot, is_present) = &mut payloads[usize::from(*index)];
        slot.copy_from_slice(&shard[payload(shard)]);
        *is_present = true;
    }
    if slots > data {
        payloads.resize_with(stripe.shards(), Default::default);
        codec(stripe).ok()?.reconstruct_data(&mut payloads).ok()?;
    }
    all.truncate(length);
    Some(all)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TWO_ONE: Stripe = Stripe { data: 2, parity: 1 };
    const FOUR_TWO: Stripe = Stripe { data: 4, parity: 2 };

    fn noise(length: usize) -> Chunk {
        let mut bytes = vec![0; length];
        blake3::Hasher::new().finalize_xof().fill(&mut bytes);
        Chunk::of(bytes)
    }

    fn by_index(shards: &[Bytes]) -> Shards {
        (0..).zip(shards.iter().cloned()).collect()
    }

    /// Stored shards must stay compatible with those rebuilt by later releases or on other CPUs.
    #[test]
    fn shard_encoding_is_stable() {
        let chunk = Chunk::of(&b"althing"[..]);
        let payloads = |stripe| {
            let shards = cut(&chunk, stripe).unwrap();
            shards.iter().map(|shard| shard[payload(shard)].to_vec()).collect::<Vec<_>>()
        };
        assert_eq!(payloads(TWO_ONE), [*b"alth", *b"ing\0", [113, 104, 82, 184]]);
        assert_eq!(payloads(FOUR_TWO), [*b"al", *b"th", *b"in", *b"g\0", [56, 27], [119, 126]]);
        let hashed = [&[1, 2, 2, 1, 1][..], &chunk.name.0, &[7, 0, 0, 0], b"ing\0"].concat();
        assert_eq!(cut(&chunk, TWO_ONE).unwrap()[1], [&hashed[..], &Hash::of(&hashed).0].concat());
        // Long shards exercise the library's SIMD code.
        let all = [TWO_ONE, FOUR_TWO].map(|stripe| cut(&noise(100_003), stripe).unwrap().concat());
        let expected = "1a7e40d5dac53d96fe5ebfe86537ddde3142121c75fa1e02d05c3438658972cf";
        assert_eq!(Hash::of(&all.concat()).to_string(), expected);
    }

    #[test]
    fn any_k_shards_rebuild_the_chunk_and_fewer_do_not() {
        for stripe in [Stripe { data: 1, parity: 2 }, TWO_ONE, FOUR_TWO] {
            for chunk in [0, 1, 5, 4_096, 10_001].map(noise) {
                let all = by_index(&cut(&chunk, stripe).unwrap());
                assert!(all.iter().all(|(index, shard)| is(shard, chunk.name, stripe, *index)));
                for mask in 0_u8..1 << stripe.shards() {
                    let mut some = all.clone();
                    some.retain(|index, _| mask >> index & 1 == 1);
                    let expected = (some.len() >= stripe.data.into()).then_some(&chunk.bytes[..]);
                    assert_eq!(join(chunk.name, stripe, &some).as_deref(), expected, "{mask:b}");
                }
            }
        }
    }

    #[test]
    fn a_corrupt_truncated_or_swapped_shard_is_rejected() {
        let chunk = noise(100);
        let other = noise(99);
        let shard = &cut(&chunk, TWO_ONE).unwrap()[0];
        for at in 0..shard.len() {
            let mut flipped = shard.to_vec();
            flipped[at] ^= 1;
            assert!(!is(&flipped, chunk.name, TWO_ONE, 0), "flipped at {at}");
            assert!(!is(&shard[..at], chunk.name, TWO_ONE, 0), "cut at {at}");
        }
        assert!(!is(shard, chunk.name, TWO_ONE, 1) && !is(shard, other.name, TWO_ONE, 0));
        assert!(!is(shard, chunk.name, Stripe { data: 2, parity: 2 }, 0));
    }

    #[test]
    fn a_wrong_shard_with_a_valid_hash_never_yields_wrong_bytes() {
        let chunk = noise(1_000);
        let wrong = Chunk { name: chunk.name, bytes: vec![7; 1_000].into() };
        let mut shards = by_index(&cut(&chunk, TWO_ONE).unwrap());
        shards.insert(0, cut(&wrong, TWO_ONE).unwrap().remove(0));
        assert!(is(&shards[&0], chunk.name, TWO_ONE, 0));
        assert_eq!(join(chunk.name, TWO_ONE, &shards).unwrap(), chunk.bytes);
        shards.remove(&2);
        assert_eq!(join(chunk.name, TWO_ONE, &shards), None);
    }
}
