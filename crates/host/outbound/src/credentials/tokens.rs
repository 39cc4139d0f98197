//! An OAuth account's current tokens and refresh schedule. All times are relative to the Unix epoch.

use super::{oauth::Grant, sealed::unseal};
use althing_capsules::Capsules;
use althing_protocol::Result;
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize};
use zeroize::ZeroizeOnDrop;

/// Key prefix for tokens, followed by `NAME/GRANT_ID`.
pub(super) const TOKENS: &str = "/.althing/nodes/credentials/tokens/";
const SECOND_US: u64 = 1_000_000;
/// A token is refreshed this long before it expires, but not in the first half of its lifetime.
const AHEAD_US: u64 = 300 * SECOND_US;
/// The assumed lifetime of a refreshable token, if the provider specifies none.
const USUAL_LIFE_US: u64 = 3_600 * SECOND_US;
/// Minimum interval between scheduled refreshes, so that unused short-lived tokens do not flood the log.
const UNUSED_PAUSE_US_MIN: u64 = 60 * SECOND_US;
/// Bounds on the retry delay, which otherwise equals the time since the first failure.
const RETRY_US_MIN: u64 = SECOND_US;
const RETRY_US_MAX: u64 = 120 * SECOND_US;

/// The last tokens issued, and any refresh failures since.
#[derive(Clone, Serialize, Deserialize, ZeroizeOnDrop)]
pub(super) struct Tokens {
    pub(super) access_token: String,
    pub(super) refresh_token: Option<String>,
    /// When the tokens were requested, a lower bound on their issue time.
    pub(super) asked_us: u64,
    pub(super) expires_us: Option<u64>,
    #[zeroize(skip)]
    pub(super) failure: Option<RefreshFailure>,
}

/// A run of consecutive refresh failures.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct RefreshFailure {
    /// The most recent error, free of secrets.
    pub(super) reason: String,
    pub(super) since_us: u64,
    /// When to retry, or `None` if the account must be reconnected.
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

    /// Returns a copy that records a failed refresh.
    pub(super) fn failed(&self, reason: String, may_pass: bool, now_us: u64) -> Self {
        let earlier = self.failure.as_ref().filter(|_| may_pass);
        let since_us = earlier.map_or(now_us, |failure| failure.since_us);
        let pause_us = now_us.saturating_sub(since_us).clamp(RETRY_US_MIN, RETRY_US_MAX);
        let mut failed = self.clone();
        failed.failure = Some(RefreshFailure {
            reason,
            since_us,
            retry_us: may_pass.then_some(now_us + pause_us),
        });
        failed
    }

    pub(super) fn has_expired(&self, now_us: u64) -> bool {
        self.expires_us.is_some_and(|expires_us| expires_us <= now_us)
    }

    /// Returns the time after which using the credential triggers a refresh.
    pub(super) fn due_us(&self) -> Option<u64> {
        if let Some(failure) = &self.failure {
            return failure.retry_us;
        }
        let expires_us = self.expires_us?;
        let ahead_us = AHEAD_US.min(expires_us.saturating_sub(self.asked_us) / 2);
        Some(if self.refresh_token.is_some() { expires_us - ahead_us } else { expires_us })
    }

    /// Returns when the leader should refresh the tokens even if they are unused.
    pub(super) fn scheduled_us(&self) -> Option<u64> {
        let earliest_us =
            if self.failure.is_some() { 0 } else { self.asked_us + UNUSED_PAUSE_US_MIN };
        self.due_us().map(|due_us| due_us.max(earliest_us))
    }
}

/// An OAuth grant's current tokens and their revision.
pub(super) struct Newest {
    pub(super) tokens: Tokens,
    /// The entry that wrote the tokens, or 0 before the first refresh.
    pub(super) revision: u64,
}

pub(super) fn key(name: &str, grant: &Grant) -> String {
    format!("{TOKENS}{name}/{}", grant.id)
}

impl Newest {
    /// Reads a grant's current tokens from `view`. Blocks.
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
    fn retry_delay_doubles_up_to_the_limit() {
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
