//! Randomness that is the same on every node: one stream for each call, keyed by the entry's seed.
//!
//! Authors cannot predict the stream, but it is not secret: anyone who can read the log can compute it.

use super::{Entered, State, broken, interface, offer_plain, price};
use althing_protocol::limits::VALUE_BYTES_MAX;
use wasmtime::{Result, component::Linker};

/// The context for key derivation. Changing it changes every stream.
const DOMAIN: &str = "althing 1 wasi random";
/// Maximum random bytes per request.
const BYTES_MAX: u64 = VALUE_BYTES_MAX as u64;

impl State {
    fn random_u64(&mut self) -> u64 {
        let mut bytes = [0; 8];
        self.fill(&mut bytes);
        u64::from_le_bytes(bytes)
    }

    fn fill(&mut self, bytes: &mut [u8]) {
        let seed = &self.host.context().seed;
        let stream = self.wasi.random.get_or_insert_with(|| {
            let mut hasher = blake3::Hasher::new_derive_key(DOMAIN);
            Box::new(hasher.update(seed).finalize_xof())
        });
        stream.fill(bytes);
    }
}

/// Charges for `len` random bytes, then generates them.
fn bytes(on: &mut Entered<'_>, (len,): (u64,)) -> Result<Vec<u8>> {
    on.tell("len", len);
    on.charge(price::RANDOM_PER_BYTE.saturating_mul(len))?;
    let max = BYTES_MAX;
    let Some(len) = usize::try_from(len).ok().filter(|_| len <= max) else {
        return Err(broken(format!("asked for {len} random bytes at once, the limit is {max}")));
    };
    let mut bytes = vec![0; len];
    on.store.data_mut().fill(&mut bytes);
    Ok(bytes)
}

fn number(on: &mut Entered<'_>, (): ()) -> Result<u64> {
    Ok(on.store.data_mut().random_u64())
}

pub(super) fn define(linker: &mut Linker<State>) -> Result<()> {
    let random = &mut interface(linker, "random/random")?;
    offer_plain(random, "random.get-random-bytes", price::RANDOM, bytes)?;
    offer_plain(random, "random.get-random-u64", price::RANDOM, number)?;
    let insecure = &mut interface(linker, "random/insecure")?;
    offer_plain(insecure, "insecure.get-insecure-random-bytes", price::RANDOM, bytes)?;
    offer_plain(insecure, "insecure.get-insecure-random-u64", price::RANDOM, number)?;
    let seed = &mut interface(linker, "random/insecure-seed")?;
    offer_plain(seed, "insecure-seed.insecure-seed", price::RANDOM, |on, (): ()| {
        let state = on.store.data_mut();
        Ok((state.random_u64(), state.random_u64()))
    })
}
