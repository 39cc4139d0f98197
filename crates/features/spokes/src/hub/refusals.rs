//! Tracks recently rejected machines for the hub's owner. In memory only, so that unauthorised peers cannot cause
//! writes.

use crate::{Refused, grant_command};
use althing_protocol::{Kind, PublicKey, Result};

/// Maximum machines tracked. Earlier entries are kept, so a flood of keys cannot evict a real spoke.
const REFUSED_MAX: usize = 8;
/// How long a rejection is kept. A running spoke retries much sooner.
const REMEMBERED_US: u64 = 60_000_000;

/// Rejected machines, each with the time of its last rejection.
#[derive(Default)]
pub(super) struct Refusals(Vec<(Refused, u64)>);

impl Refusals {
    /// Notes whether `spoke` was admitted under `name`.
    pub(super) fn note(
        &mut self,
        spoke: &PublicKey,
        name: &str,
        admitted: &Result<()>,
        now_us: u64,
    ) {
        let key = spoke.to_string();
        self.0.retain(|(_, last_us)| is_recent(*last_us, now_us));
        let place = self.0.iter().position(|(refused, _)| refused.key == key);
        let since_us = place.map_or(now_us, |place| self.0.remove(place).0.since_us);
        let Err(error) = admitted else { return };
        if self.0.len() < REFUSED_MAX && matches!(error.kind, Kind::Denied | Kind::Conflict) {
            let command = (error.kind == Kind::Denied).then(|| grant_command(spoke, name));
            let name = name.to_owned();
            let reason = error.message.clone();
            let refused = Refused { name, key, reason, command, since_us };
            self.0.insert(place.unwrap_or(self.0.len()), (refused, now_us));
        }
    }

    pub(super) fn recent(&self, now_us: u64) -> Vec<Refused> {
        let recent = self.0.iter().filter(|(_, last_us)| is_recent(*last_us, now_us));
        recent.map(|(refused, _)| refused.clone()).collect()
    }
}

fn is_recent(last_us: u64, now_us: u64) -> bool {
    last_us.abs_diff(now_us) <= REMEMBERED_US
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Error;

    #[test]
    fn earliest_rejections_are_kept_until_admitted_or_expired() {
        let mut refusals = Refusals::default();
        let denied = Err(Error::denied("no"));
        for n in 0..100 {
            refusals.note(&PublicKey([n; 32]), &format!("m{n}"), &denied, 5);
        }
        assert_eq!(refusals.recent(5).len(), REFUSED_MAX);
        refusals.note(&PublicKey([0; 32]), "m0", &Ok(()), 6);
        refusals.note(&PublicKey([2; 32]), "m2", &denied, REMEMBERED_US);
        assert_eq!(refusals.recent(7)[0].name, "m1");
        let left = refusals.recent(REMEMBERED_US + 6);
        assert_eq!((left.len(), left[0].name.as_str(), left[0].since_us), (1, "m2", 5));
    }
}
