//! The newest tokens of an account, and the times of its refreshes. All times count from the Unix epoch.

use super::{oauth::Grant, sealed::unseal};
use althing_capsules::Capsules;
use althing_protocol::Result;
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize};
use zeroize::ZeroizeOnDrop;

/// Followed by `NAME/ID`, with the id of the grant.
pub(super) const TOKENS: &str = "/.althing/nodes/credentials/tokens/";
const SECOND_US: u64 = 1_000_000;
/// A token is refreshed this long before it expires, but not in the first half of its lifetime.
const AHEAD_US: u64 = 300 * SECOND_US;
/// The assumed lifetime of a refreshable token, if the provider specifies none.
const USUAL_LIFE_US: u64 = 3_600 * SECOND_US;
/// A provider whose tokens live for seconds must not fill the log while nobody uses them.
const UNUSED_PAUSE_US_MIN: u64 = 60 * SECOND_US;
/// The pause after a failure is as long as the failures have lasted, within these bounds.
const RETRY_US_MIN: u64 = SECOND_US;
const RETRY_US_MAX: u64 = 120 * SECOND_US;

/// An answer of the token endpoint, and the failures since then.
#[derive(Clone, Serialize, Deserialize, ZeroizeOnDrop)]
pub(super) struct Tokens {
    pub(super) access_token: String,
    pub(super) refresh_token: Option<String>,
    /// The node asked at this time, so the access token cannot be older.
    pub(super) asked_us: u64,
    pub(super) expires_us: Option<u64>,
    #[zeroize(skip)]
    pub(super) failure: Option<Failure>,
}

/// Refreshes that have failed in a row.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Failure {
    /// The reason of the last failure. It has no secret in it.
    pub(super) reason: String,
    pub(super) since_us: u64,
    /// None is the state `reconnect`.
    pub(super) retry_us: Option<u64>,
}

impl Tokens {
    pub(super) fn new(
        access_token: String,
        refresh_token: Option<String>,
        asked_us: u64,
        life_s: Option<u64>,
    ) -> Self {
        let life_us = life_s.map(|life_s| life_s.saturating_mul(SECOND_US));
        let life_us = life_us.or(refresh_token.as_ref().map(|_| USUAL_LIFE_US));
        let expires_us = life_us.map(|life_us| asked_us.saturating_add(life_us));
        Self { access_token, refresh_token, asked_us, expires_us, failure: None }
    }

    /// The same tokens after a failed refresh.
    pub(super) fn failed(&self, reason: String, may_pass: bool, now_us: u64) -> Self {
        let earlier = self.failure.as_ref().filter(|_| may_pass);
        let since_us = earlier.map_or(now_us, |failure| failure.since_us);
        let pause_us = now_us.saturating_sub(since_us).clamp(RETRY_US_MIN, RETRY_US_MAX);
        let mut failed = self.clone();
        failed.failure =
            Some(Failure { reason, since_us, retry_us: may_pass.then_some(now_us + pause_us) });
        failed
    }

    pub(super) fn has_expired(&self, now_us: u64) -> bool {
        self.expires_us.is_some_and(|expires_us| expires_us <= now_us)
    }

    /// From this time on, a use of the credential refreshes first.
    pub(super) fn due_us(&self) -> Option<u64> {
        if let Some(failure) = &self.failure {
            return failure.retry_us;
        }
        let expires_us = self.expires_us?;
        let ahead_us = AHEAD_US.min(expires_us.saturating_sub(self.asked_us) / 2);
        Some(if self.refresh_token.is_some() { expires_us - ahead_us } else { expires_us })
    }

    /// At this time the leader refreshes, whether or not anybody uses the credential.
    pub(super) fn scheduled_us(&self) -> Option<u64> {
        let earliest_us =
            if self.failure.is_some() { 0 } else { self.asked_us + UNUSED_PAUSE_US_MIN };
        self.due_us().map(|due_us| due_us.max(earliest_us))
    }
}

/// The tokens of a grant in one view.
pub(super) struct Newest {
    pub(super) tokens: Tokens,
    /// The entry that wrote the tokens, or 0 before the first refresh.
    pub(super) revision: u64,
}

pub(super) fn key(name: &str, grant: &Grant) -> String {
    format!("{TOKENS}{name}/{}", grant.id)
}

impl Newest {
    /// Blocks.
    pub(super) fn read(
        capsules: &Capsules,
        view: &View,
        name: &str,
        grant: &Grant,
    ) -> Result<Self> {
        let key = key(name, grant);
        let (tokens, revision) = match kv::get(view, &key)? {
            Some(stored) => (unseal(capsules, view, &key, &stored.value)?, stored.modify),
            None => (None, 0),
        };
        Ok(Self { tokens: tokens.unwrap_or_else(|| grant.first.clone()), revision })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tokens(can_refresh: bool, life_s: Option<u64>) -> Tokens {
        Tokens::new("a".into(), can_refresh.then(|| "r".into()), 0, life_s)
    }

    #[test]
    fn a_token_is_refreshed_before_it_expires() {
        let seconds = |us: Option<u64>| us.map(|us| us / SECOND_US);
        for (can_refresh, life_s, due_s, scheduled_s) in [
            (true, Some(3_600), Some(3_300), Some(3_300)),
            (true, None, Some(3_300), Some(3_300)),
            (true, Some(10), Some(5), Some(60)),
            (true, Some(0), Some(0), Some(60)),
            (false, Some(3_600), Some(3_600), Some(3_600)),
            (false, None, None, None),
        ] {
            let tokens = tokens(can_refresh, life_s);
            assert_eq!(
                (seconds(tokens.due_us()), seconds(tokens.scheduled_us())),
                (due_s, scheduled_s)
            );
        }
        assert!(!tokens(true, Some(u64::MAX)).has_expired(u64::MAX - 1));
    }

    #[test]
    fn the_pause_after_a_failure_doubles_up_to_its_limit() {
        let mut tokens = tokens(true, Some(0));
        let mut times_s = Vec::new();
        for _ in 0..10 {
            tokens = tokens.failed(String::new(), true, tokens.due_us().unwrap_or_default());
            times_s.extend(tokens.scheduled_us().map(|us| us / SECOND_US));
        }
        assert_eq!(times_s, [1, 2, 4, 8, 16, 32, 64, 128, 248, 368]);
        assert_eq!(tokens.failed(String::new(), false, 0).scheduled_us(), None);
    }
}
