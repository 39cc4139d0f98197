//! Decides whether a request may move a device. These rules apply on top of the app's grants.

use super::Sender;
use crate::{
    api::EVENTS_PUBLISH,
    fence::{MQTT_PUBLISH, SWITCH_DEMAND},
    flood::PUBLISH,
    host_calls::HostCalls,
    limits::DEVICE_REQUEST_AGE_MAX,
    permit::DEMAND,
    record::Version,
};
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use http::Method;
use tokio::time::Instant;

/// What the rules need to know about a request.
#[derive(Clone, Copy)]
pub(crate) struct RequestFacts {
    arrived: Instant,
    /// A link on any site, a prefetch or a restored tab makes a browser send such a request.
    may_be_unintended: bool,
}

impl RequestFacts {
    pub(super) fn new(sender: &Sender, method: &Method) -> Self {
        let is_visitor = matches!(sender, Sender::Visitor { .. });
        Self { arrived: Instant::now(), may_be_unintended: is_visitor && method.is_safe() }
    }

    /// Checks a call of the operation with the registered name `operation`.
    pub(crate) async fn allow(self, operation: &str, calls: &HostCalls) -> Result<()> {
        // Any other extension may turn an event into a command.
        let is_unintended_event = self.may_be_unintended && operation == EVENTS_PUBLISH.name();
        if !is_unintended_event && !may_move_device(operation, &calls.code.version) {
            return Ok(());
        }
        // A reload ends an extension's demands. A request that is still draining must not bring one back.
        let current =
            calls.extensions.current(Freshness::Linearizable, &calls.shared_state.name).await?;
        if current.is_none_or(|current| current.record().run != calls.code.run) {
            return Err(Error::conflict(format!(
                "{operation}: the app was changed during this request; send the request again"
            )));
        }
        self.check(operation, calls.code.version.manifest.has_events())
    }

    fn check(self, operation: &str, has_events: bool) -> Result<()> {
        let reason = if self.may_be_unintended {
            "a visitor's GET or HEAD must not command a device or publish an event, since any link can cause one; use POST".to_owned()
        } else if has_events && operation == DEMAND {
            // An extension has one demand per device. A tap on "open" would erase the "closed" that a leak caused.
            "a request must not replace the demands of this extension's events; publish an event to one of \
             its `topics`, and make the demand in on-event"
                .to_owned()
        } else if self.arrived.elapsed() > DEVICE_REQUEST_AGE_MAX {
            format!(
                "the request is more than {} s old, and could undo a later one; command the device sooner",
                DEVICE_REQUEST_AGE_MAX.as_secs()
            )
        } else {
            return Ok(());
        };
        Err(Error::denied(format!("{operation}: {reason}")))
    }
}

/// An app hears its own events, so publishing one counts if `on-event` could turn it into a command.
fn may_move_device(operation: &str, version: &Version) -> bool {
    if operation != EVENTS_PUBLISH.name() {
        return matches!(operation, DEMAND | PUBLISH);
    }
    !version.manifest.topics.is_empty()
        && version.permits().any(|it| matches!(it.method.as_str(), SWITCH_DEMAND | MQTT_PUBLISH))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::PublicKey;

    #[test]
    fn an_event_counts_only_if_the_app_could_pass_it_on_to_a_device() {
        let counts = |topics: &[&str], method: &str| {
            let permit = serde_json::json!({"program": "node", "method": method, "prefix": "a/b"});
            let version = serde_json::json!({
                "manifest": {"name": "valve", "topics": topics},
                "image": "",
                "asked": [{"reason": "", "permits": [permit]}],
            });
            may_move_device(EVENTS_PUBLISH.name(), &serde_json::from_value(version).unwrap())
        };
        assert!(counts(&["tap"], SWITCH_DEMAND));
        assert!(!counts(&[], SWITCH_DEMAND) && !counts(&["tap"], "events_publish"));
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_deliberate_and_recent_request_commands_a_device() {
        let ann =
            Sender::Visitor { id: "ann".into(), name: "Ann".into(), key: PublicKey::default() };
        let button = Sender::Webhook { label: "button".to_owned() };
        for operation in [DEMAND, PUBLISH] {
            assert!(RequestFacts::new(&ann, &Method::GET).check(operation, false).is_err());
            assert!(RequestFacts::new(&button, &Method::GET).check(operation, false).is_ok());
            let tap = RequestFacts::new(&ann, &Method::POST);
            assert!(tap.check(operation, false).is_ok());
            assert_eq!(tap.check(operation, true).is_ok(), operation == PUBLISH);
            tokio::time::advance(2 * DEVICE_REQUEST_AGE_MAX).await;
            assert!(tap.check(operation, false).is_err());
        }
    }
}
