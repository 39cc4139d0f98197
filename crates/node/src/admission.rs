//! Admission control: a rate limit per author, and limits on concurrent requests.

use crate::config::Limits;
use althing_operations::{Caller, RateLimit};
use althing_protocol::{Error, PublicKey, Result};
use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Suggested retry delay. One of the many in-flight requests will probably finish within it.
const RETRY_AFTER_MS: u64 = 50;
/// Streams are long-lived, so an immediate retry is pointless.
const STREAM_RETRY_AFTER_MS: u64 = 1_000;
/// Maximum concurrent worker polls: four per worker, at the realm's worker limit.
const POLLS_MAX: usize = 4 * althing_protocol::limits::WORKERS_MAX;
/// Maximum screens of apps that follow queries. Their connections have a limit too, but one may carry many.
const SCREENS_MAX: usize = 4_096;

/// Held for the duration of a request or stream.
pub(crate) type Permit = OwnedSemaphorePermit;

/// The limits on requests, streams and rates.
pub(crate) struct Admission {
    rate: RateLimit,
    /// Stricter rate limits, keyed by subject.
    subjects: Vec<(String, RateLimit)>,
    pub(crate) requests: Permits,
    pub(crate) streams: Permits,
    /// Waiting extensions have their own pool, or the visitors of apps could take all streams from the page.
    pub(crate) extension_streams: Permits,
    /// Worker polls have their own pool, so waiting polls never block other requests.
    pub(crate) polls: Permits,
    pub(crate) screens: Permits,
}

impl Admission {
    pub(crate) fn new(limits: &Limits) -> Self {
        let at_least_one = |n: u32| NonZeroU32::new(n).unwrap_or(NonZeroU32::MIN);
        let of_subject = |(subject, rate): (&String, &u32)| {
            (subject.clone(), RateLimit::new(at_least_one(*rate), at_least_one(*rate)))
        };
        let requests =
            "requests are in progress, which is the limit (limits.requests_max); try again";
        let streams =
            "streams are open, which is the limit (limits.streams_max); close one, or try later";
        let polls = "worker polls are waiting, which is the limit; try later";
        let screens = "screens are following queries, which is the limit; try later";
        Self {
            subjects: limits.subjects.iter().map(of_subject).collect(),
            rate: RateLimit::new(at_least_one(limits.rate_per_second), at_least_one(limits.burst)),
            requests: Permits::new(limits.requests_max, RETRY_AFTER_MS, requests),
            streams: Permits::new(limits.streams_max, STREAM_RETRY_AFTER_MS, streams),
            extension_streams: Permits::new(limits.streams_max, STREAM_RETRY_AFTER_MS, streams),
            polls: Permits::new(POLLS_MAX, STREAM_RETRY_AFTER_MS, polls),
            screens: Permits::new(SCREENS_MAX, STREAM_RETRY_AFTER_MS, screens),
        }
    }

    /// Charges `cost` to the rate limit of `author`, whose request used the token of `caller`.
    ///
    /// The envelope's author is not verified yet, so limits are per author and token. Forging an author only uses up
    /// the forger's own limit.
    pub(crate) fn rate(&self, caller: &Caller, author: &PublicKey, cost: usize) -> Result<()> {
        let cost = u32::try_from(cost).unwrap_or(u32::MAX);
        let pair = if *author == caller.key {
            *author
        } else {
            let mut both = blake3::Hasher::new_derive_key("althing rate of an author at a door v1");
            PublicKey(
                *both.update(author.as_bytes()).update(caller.key.as_bytes()).finalize().as_bytes(),
            )
        };
        self.rate.check(&pair, cost).map_err(|refused| Error {
            message: format!(
                "rate of author {author} with token {}: used up; send less, or raise \
                 limits.rate_per_second of the node",
                caller.name
            ),
            ..refused
        })
    }

    /// Charges `cost` to the rate limit of each configured subject that matches `caller`.
    pub(crate) fn rate_as(
        &self,
        caller: &Caller,
        cost: usize,
        is: impl Fn(&str) -> Result<bool>,
    ) -> Result<()> {
        let cost = u32::try_from(cost).unwrap_or(u32::MAX);
        for (subject, rate) in &self.subjects {
            if is(subject)? {
                rate.check(&caller.key, cost).map_err(|refused| Error {
                    message: format!(
                        "rate of {subject}: used up by token {}; send less, or raise limits.subjects of the \
                         node",
                        caller.name
                    ),
                    ..refused
                })?;
            }
        }
        Ok(())
    }
}

/// Limits the number of concurrent requests of one kind.
pub(crate) struct Permits {
    free: Arc<Semaphore>,
    most: usize,
    refusal: Error,
}

impl Permits {
    /// `full` is the text that follows the limit in the error message.
    fn new(most: usize, retry_ms: u64, full: &str) -> Self {
        let refusal = Error::exhausted(format!("node: {most} {full}")).retry_after_ms(retry_ms);
        Self { free: Arc::new(Semaphore::new(most)), most, refusal }
    }

    /// Reserves a slot until the permit is dropped.
    pub(crate) fn take(&self) -> Result<Permit> {
        Arc::clone(&self.free).try_acquire_owned().map_err(|_| self.refusal.clone())
    }

    pub(crate) fn in_use(&self) -> usize {
        self.most - self.free.available_permits()
    }
}

/// Validates the subjects of the per-subject rate limits.
///
/// # Errors
/// `invalid` if a subject is malformed. The message includes the subject.
pub(crate) fn check_subjects(subjects: &BTreeMap<String, u32>) -> Result<()> {
    let is_subject = |subject: &str| match subject.split_once(':') {
        Some(("role", name)) => !name.is_empty(),
        Some(("key", key)) => key.parse::<PublicKey>().is_ok(),
        _ => false,
    };
    match subjects.iter().find(|(subject, rate)| !is_subject(subject) || **rate == 0) {
        None => Ok(()),
        Some((subject, rate)) => Err(Error::invalid(format!(
            "limits.subjects {subject:?} = {rate}: expected a role or a key, and a rate of at least 1 per second, like \
             {{\"role:guest\" = 5}}"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;

    fn caller(n: u8) -> Caller {
        Caller::new(PublicKey([n; 32]), format!("c{n}"))
    }

    #[test]
    fn forging_an_author_only_consumes_the_forgers_rate_limit() {
        let limits = Limits { rate_per_second: 1, burst: 256, ..Limits::default() };
        let admission = Admission::new(&limits);
        let victim = caller(1);
        admission.rate(&caller(2), &victim.key, 256).unwrap();
        let refused = admission.rate(&caller(2), &victim.key, 1).unwrap_err();
        assert_eq!(refused.kind, Kind::Exhausted);
        assert!(refused.retry_after_ms.is_some());
        admission.rate(&victim, &victim.key, 256).unwrap();
    }

    #[test]
    fn a_subject_rate_limit_applies_per_key() {
        let subjects = BTreeMap::from([("role:guest".to_owned(), 5)]);
        let admission = Admission::new(&Limits { subjects, ..Limits::default() });
        let ask = |n: u8, is_guest: bool| admission.rate_as(&caller(n), 5, |_| Ok(is_guest));
        ask(1, true).unwrap();
        let refused = ask(1, true).unwrap_err();
        assert!(refused.kind == Kind::Exhausted && refused.message.contains("role:guest"));
        ask(2, true).unwrap();
        ask(1, false).unwrap();
    }

    #[test]
    fn polls_use_only_their_own_permits() {
        let admission = Admission::new(&Limits::default());
        let _waiting: Vec<_> = (0..POLLS_MAX).map(|_| admission.polls.take().unwrap()).collect();
        assert_eq!(admission.polls.take().unwrap_err().kind, Kind::Exhausted);
        assert_eq!((admission.requests.in_use(), admission.streams.in_use()), (0, 0));
    }

    #[test]
    fn requests_over_the_limit_are_rejected_until_a_permit_is_released() {
        let admission =
            Admission::new(&Limits { requests_max: 1, streams_max: 1, ..Limits::default() });
        let request = admission.requests.take().unwrap();
        let _stream = admission.streams.take().unwrap();
        assert_eq!((admission.requests.in_use(), admission.streams.in_use()), (1, 1));
        let refused = admission.requests.take().unwrap_err();
        assert_eq!((refused.kind, refused.retry_after_ms), (Kind::Exhausted, Some(RETRY_AFTER_MS)));
        assert!(admission.streams.take().is_err());
        drop(request);
        assert!(admission.requests.take().is_ok());
    }
}
