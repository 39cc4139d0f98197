//! Limits how many different passwords one source may try at full speed.
//!
//! A device that keeps sending its revoked password counts once, so it does not lock out others at its address.

use super::credentials::PasswordId;
use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::{Duration, Instant};

/// How long each further password waits for its check.
pub(super) const DELAY: Duration = Duration::from_secs(2);
const GUESSES_MAX: usize = 10;
const WINDOW: Duration = Duration::from_secs(60);
const SOURCES_MAX: usize = 1_024;

struct Guess {
    id: PasswordId,
    ends: Instant,
}

/// The recent guesses of each source, oldest first.
#[derive(Default)]
pub struct Guesses(Mutex<HashMap<IpAddr, Vec<Guess>>>);

impl Guesses {
    /// Counts a password before it is checked, so that parallel requests gain nothing.
    pub fn admit(&self, source: IpAddr, id: PasswordId, now: Instant) -> Result<()> {
        let source = network(source);
        let mut sources = self.0.lock();
        if sources.len() >= SOURCES_MAX && !sources.contains_key(&source) {
            let idlest = sources.iter().min_by_key(|(_, guesses)| guesses.last().map(|it| it.ends));
            if let Some(idlest) = idlest.map(|(source, _)| *source) {
                sources.remove(&idlest);
            }
        }
        let guesses = sources.entry(source).or_default();
        guesses.retain(|guess| now < guess.ends);
        if guesses.iter().any(|guess| guess.id == id) {
            return Ok(());
        }
        if guesses.len() >= GUESSES_MAX {
            let seconds = (guesses[0].ends - now).as_secs() + 1;
            let message =
                "too many wrong passwords came from this address; check yours, or make a new one";
            return Err(Error::exhausted(message).retry_after_ms(seconds * 1_000));
        }
        guesses.push(Guess { id, ends: now + WINDOW });
        Ok(())
    }

    /// Stops counting a password that turned out to be right.
    pub fn forgive(&self, source: IpAddr, id: PasswordId) {
        if let Some(guesses) = self.0.lock().get_mut(&network(source)) {
            guesses.retain(|guess| guess.id != id);
        }
    }
}

/// An IPv6 host can choose any address in its /64.
fn network(source: IpAddr) -> IpAddr {
    match source.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::Ipv4Addr;

    const HERE: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

    fn id(number: usize) -> PasswordId {
        PasswordId(blake3::hash(&number.to_be_bytes()))
    }

    #[test]
    fn a_network_waits_after_too_many_different_passwords() {
        let guesses = Guesses::default();
        let now = Instant::now();
        let host = |number: usize| format!("fd00::{number}").parse::<IpAddr>().unwrap();
        for number in 0..GUESSES_MAX {
            guesses.admit(host(number), id(number), now).unwrap();
        }
        assert!(guesses.admit(host(99), id(99), now).is_err());
        assert!(guesses.admit(HERE, id(99), now).is_ok());
        assert!(guesses.admit(host(99), id(99), now + WINDOW).is_ok());
    }

    #[test]
    fn repeated_and_right_passwords_do_not_use_up_the_limit() {
        let guesses = Guesses::default();
        let now = Instant::now();
        for number in 1..3 * GUESSES_MAX {
            assert!(guesses.admit(HERE, id(0), now).is_ok());
            assert!(guesses.admit(HERE, id(number), now).is_ok());
            guesses.forgive(HERE, id(number));
        }
    }

    #[test]
    fn the_number_of_sources_is_bounded() {
        let guesses = Guesses::default();
        for bits in (0..u32::MAX).take(SOURCES_MAX + 10) {
            guesses.admit(Ipv4Addr::from_bits(bits).into(), id(0), Instant::now()).unwrap();
        }
        assert_eq!(guesses.0.lock().len(), SOURCES_MAX);
    }
}
