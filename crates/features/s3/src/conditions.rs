//! Conditional request headers, such as `If-Match`, for reads and writes.

use crate::{
    attributes::timestamp,
    camera,
    functions::Call,
    get::Object,
    place::Place,
    refusal::{Answer, Refusal, except},
};
use althing_capsules::{
    Change,
    camera::{Delivered, Delivery, Sender},
};
use althing_protocol::{Kind, Result};
use hyper::{HeaderMap, header::ETAG};
use s3s::{S3ErrorCode as Code, dto};

#[derive(Default)]
pub(crate) struct Conditions {
    matches: Option<String>,
    matches_none: Option<String>,
    modified_since: Option<dto::Timestamp>,
    unmodified_since: Option<dto::Timestamp>,
}

impl Conditions {
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        Self::with_prefix("", headers)
    }

    pub(crate) fn matching(etag: Option<String>) -> Self {
        Self { matches: etag, ..Self::default() }
    }

    /// Parses the conditional headers that start with `prefix`.
    pub(crate) fn with_prefix(prefix: &str, headers: &HeaderMap) -> Self {
        let text = |name: &str| {
            let value = headers.get(format!("{prefix}{name}"))?;
            Some(String::from_utf8_lossy(value.as_bytes()).into_owned())
        };
        let time = |name| dto::Timestamp::parse(dto::TimestampFormat::HttpDate, &text(name)?).ok();
        Self {
            matches: text("if-match"),
            matches_none: text("if-none-match"),
            modified_since: time("if-modified-since"),
            unmodified_since: time("if-unmodified-since"),
        }
    }

    /// Evaluates the conditions for GET and HEAD. ETags take precedence over dates, per RFC 9110.
    pub(crate) fn check_read(&self, object: &Object) -> Answer<()> {
        let etag = &object.measure.etag;
        let time = timestamp(object.capsule.modified_us);
        let is_expected = match &self.matches {
            Some(etags) => lists_etag(etags, etag),
            None => self.unmodified_since.as_ref().is_none_or(|since| time <= *since),
        };
        let client_has_it = match &self.matches_none {
            Some(etags) => lists_etag(&etags.replace("W/", ""), etag),
            None => self.modified_since.as_ref().is_some_and(|since| time <= *since),
        };
        if !is_expected {
            return Err(failed(&object.capsule.path));
        }
        if client_has_it {
            let etag = object.etag().to_http_header().ok();
            let headers = HeaderMap::from_iter(etag.map(|etag| (ETAG, etag)));
            return Err(Refusal {
                headers: Some(Box::new(headers)),
                ..Refusal::new(Code::NotModified, "Not Modified")
            });
        }
        Ok(())
    }

    /// Evaluates the conditions for methods other than GET and HEAD. Never returns `NotModified`.
    pub(crate) fn check(&self, object: &Object) -> Answer<()> {
        self.check_read(object).map_err(|_| failed(&object.capsule.path))
    }

    /// Whether any of the conditions can make a write fail.
    pub(crate) fn apply_to_writes(&self) -> bool {
        self.matches.is_some() || self.matches_none.is_some() || self.unmodified_since.is_some()
    }

    /// Checks the conditions and returns the matching revision, or `None` for an unconditional write.
    async fn revision(&self, call: &Call, place: &Place) -> Answer<Option<u64>> {
        if !self.apply_to_writes() {
            return Ok(None);
        }
        let opened = call.capsules.open(&call.context, &place.path, place.is_raw).await;
        let found =
            if self.matches.is_some() { Some(opened?) } else { except(Kind::NotFound, opened)? };
        let Some(found) = found else { return Ok(Some(0)) };
        if self.matches_none.as_deref() == Some("*") {
            return Err(failed(&place.path));
        }
        let object = Object::of(call, found).await?;
        self.check(&object)?;
        Ok(Some(object.capsule.revision))
    }
}

/// A write whose preconditions were checked up front. The commit fails if the path has changed since.
pub(crate) struct Write {
    pub(crate) place: Place,
    conditions: Conditions,
    revision: Option<u64>,
}

impl Write {
    pub(crate) async fn begin(call: &Call, place: Place, conditions: Conditions) -> Answer<Self> {
        Ok(Self { revision: conditions.revision(call, &place).await?, place, conditions })
    }

    /// Returns the index of the log entry.
    pub(crate) async fn commit(&self, call: &Call, change: Change) -> Answer<u64> {
        let change = change.expect(&self.place.path, self.revision);
        let committed = call.capsules.commit(&call.context, change).await;
        self.explain(call, committed).await
    }

    /// Commits a put or a copy, which a camera folder may leave out unless it is added `again`.
    pub(crate) async fn deliver(
        &self,
        call: &Call,
        change: Change,
        again: bool,
    ) -> Answer<Delivered> {
        let sender = Sender::SyncClient { device: None, spelled: self.place.sent.clone() };
        let delivery =
            Delivery { sender, again, if_revision: self.revision, ..Delivery::default() };
        let delivered = call.capsules.deliver(&call.context, change, delivery).await;
        let delivered = camera::noting_failure(call, &self.place, delivered).await;
        self.explain(call, delivered).await
    }

    async fn explain<T>(&self, call: &Call, committed: Result<T>) -> Answer<T> {
        if committed.as_ref().is_err_and(|error| error.kind == Kind::Conflict) {
            // Recheck the conditions, so that losing a race returns the same error as arriving later.
            self.conditions.revision(call, &self.place).await?;
        }
        Ok(committed?)
    }
}

fn lists_etag(etags: &str, etag: &str) -> bool {
    etags == "*" || etags.split(',').any(|named| named.trim().trim_matches('"') == etag)
}

fn failed(path: &str) -> Refusal {
    let message = format!(
        "capsule {path}: does not meet the request's precondition; check its current state"
    );
    Refusal::new(Code::PreconditionFailed, message)
}
