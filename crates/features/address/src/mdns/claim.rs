//! Tracks whether this realm owns the name. A new realm yields to the current owner. An owner keeps the name and
//! reports the conflict.

use crate::{Silence, Standing};
use std::{net::Ipv4Addr, time::Duration};
use tokio::time::Instant;

/// Probe timeout. Long enough for another realm to respond even if its first member is down.
const LISTEN: Duration = Duration::from_secs(2);
/// Interval between probes for the name. Without probes, two owners might never notice each other.
const PROBE_INTERVAL: Duration = Duration::from_secs(60);
/// The probe interval while there is a problem.
const FAST_PROBE_INTERVAL: Duration = Duration::from_secs(5);
/// A conflicting host is forgotten after this long without a response.
const RIVAL_TTL: Duration = Duration::from_secs(14);

pub(super) struct Claim {
    next_question: Instant,
    is_listening: bool,
    has_asked: bool,
    /// Whether any packet has arrived. A node receives its own queries unless a firewall drops them.
    has_heard: bool,
    is_held: bool,
    rival: Option<(Ipv4Addr, Instant)>,
}

impl Claim {
    pub(super) fn new(now: Instant) -> Self {
        Self {
            next_question: now,
            is_listening: true,
            has_asked: false,
            has_heard: false,
            is_held: false,
            rival: None,
        }
    }

    /// Returns when [`Self::advance`] should next be called.
    pub(super) fn next(&self) -> Instant {
        self.next_question
    }

    /// Advances the timers and returns whether a probe is due.
    pub(super) fn advance(&mut self, now: Instant) -> bool {
        if now < self.next_question {
            return false;
        }
        if !self.has_asked {
            (self.has_asked, self.next_question) = (true, now + LISTEN);
            return true;
        }
        self.is_listening = false;
        self.rival.take_if(|(_, heard)| now >= *heard + RIVAL_TTL);
        let is_calm = self.has_heard && self.rival.is_none();
        self.is_held |= is_calm;
        self.next_question = now + if is_calm { PROBE_INTERVAL } else { FAST_PROBE_INTERVAL };
        true
    }

    pub(super) fn note_packet(&mut self) {
        self.has_heard = true;
    }

    /// Records a response from a member, which proves that the realm owns the name.
    pub(super) fn note_member(&mut self) {
        self.is_held = true;
    }

    pub(super) fn note_rival(&mut self, address: Ipv4Addr, now: Instant) {
        // Keep the first address, so the report stays stable when another realm's members respond in turn.
        self.rival = Some((self.rival.map_or(address, |(first, _)| first), now));
        self.next_question = self.next_question.min(now + FAST_PROBE_INTERVAL);
    }

    pub(super) fn is_held(&self) -> bool {
        self.is_held
    }

    pub(super) fn standing(&self) -> Standing {
        let rival = self.rival.map(|(address, _)| address);
        match rival {
            _ if self.is_held => Standing::Answers { rival },
            _ if self.is_listening => Standing::Listening,
            Some(rival) => Standing::Silent(Silence::Taken(rival)),
            None => Standing::Silent(Silence::NoMulticast(
                "it does not hear its own questions, so a firewall may block UDP port 5353".into(),
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RIVAL: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 9);

    /// Returns a claim that has sent one probe and received its echo.
    fn asked() -> Claim {
        let mut claim = Claim::new(Instant::now());
        assert!(claim.advance(claim.next()));
        claim.note_packet();
        claim
    }

    fn after(questions: usize, claim: &mut Claim) -> Standing {
        (0..questions).for_each(|_| assert!(claim.advance(claim.next())));
        claim.standing()
    }

    #[test]
    fn new_realm_yields_the_name_until_the_conflict_clears() {
        let mut claim = asked();
        assert_eq!(claim.standing(), Standing::Listening);
        claim.note_rival(RIVAL, Instant::now());
        assert_eq!(after(2, &mut claim), Standing::Silent(Silence::Taken(RIVAL)));
        assert_eq!(after(3, &mut claim), Standing::Answers { rival: None });
    }

    #[test]
    fn an_owner_and_its_new_members_keep_answering_despite_a_conflict() {
        let mut holder = asked();
        let mut member = asked();
        assert_eq!(after(1, &mut holder), Standing::Answers { rival: None });
        member.note_member();
        for claim in [&mut holder, &mut member] {
            claim.note_rival(RIVAL, Instant::now());
            assert_eq!(after(1, claim), Standing::Answers { rival: Some(RIVAL) });
        }
    }

    #[test]
    fn a_node_that_receives_no_packets_claims_nothing() {
        let standing = after(3, &mut Claim::new(Instant::now()));
        assert!(matches!(standing, Standing::Silent(Silence::NoMulticast(_))), "{standing:?}");
    }
}
