//! Operations to publish and subscribe to topics.

use crate::{
    Extensions, Published, api,
    fence::NODE,
    letter::{Cause, Interests},
    record::{decode, encode},
    signer, topic,
};
use althing_operations::{Context, Freshness, GrantTemplate, Operation, Polls, with};
use althing_outbound::events::{Announcement, KEY};
use althing_protocol::{Error, RequiredGrant, Result, limits::within, sys};
use althing_realm::access::{ReadCheck, Visible};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::watch,
    time::{Instant, timeout, timeout_at},
};

/// Maximum size of a JSON payload.
const PAYLOAD_BYTES_MAX: usize = 64 << 10;
/// The maximum nesting depth. Parsers have limits, and one event must not break every subscriber.
pub(crate) const PAYLOAD_DEPTH_MAX: usize = 32;
const WAIT_MS_MAX: u64 = 30_000;
const EVENTS_MAX: usize = 1_000;
/// Time limit for scanning past log entries in one call.
const SEARCH_MAX: Duration = Duration::from_secs(10);

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::EVENTS_PUBLISH,
            "Writes an event into the log, for the subscribers of its topic.",
            GrantTemplate::new(NODE, topic::PUBLISH).at("topic"),
            |PublishInput { topic, .. }: &_| {
                topic::check(topic)?;
                Ok(RequiredGrant::new(NODE, topic::PUBLISH).at(topic.as_str()))
            },
            with(extensions, publish),
        )
        .example(json!({"topic": "door/opened", "payload": {"room": "hall"}})),
        Operation::query(
            api::EVENTS_SUBSCRIBE,
            "Returns the next events of a topic and of the topics below it. It can wait for them.",
            GrantTemplate::new(NODE, topic::SUBSCRIBE).at("topic"),
            |input: &SubscribeInput| {
                let topic = input.topic.as_deref();
                topic.map_or(Ok(()), topic::check_subscription)?;
                Ok(topic::subscribe_need(topic.unwrap_or_default()))
            },
            with(extensions, subscribe),
        )
        .polls(Polls::Events)
        .example(json!({"topic": "door"})),
    ]
}

/// An event.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PublishInput {
    /// The topic: words of `a-z 0-9 - _ .` with `/` between them.
    pub topic: String,
    /// Any JSON of at most 64 KiB.
    #[serde(default)]
    pub payload: Value,
}

/// The position of an event in the log.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct EventLogged {
    /// Index of the entry.
    pub index: u64,
}

/// A topic, and a position in the log.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SubscribeInput {
    /// The topic. Default: all published events. A contract's events are at `program:NAME/TOPIC`, and require the grant
    /// `NAME/events` instead.
    pub topic: Option<String>,
    /// Return events after this log index, usually the previous response's `next`. Default: only new events.
    pub after: Option<u64>,
    /// If there is no event, the call waits this long for one: 0 to 30,000. Default: 0.
    #[serde(default)]
    pub wait_ms: u64,
    /// Stop after the log entry that brings the event count to this limit: 1 to 1,000. Default: 1,000.
    pub limit: Option<usize>,
}

/// A page of events.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct EventPage {
    /// The events, in the order of the log.
    pub events: Visible<Published>,
    /// Pass as `after` in the next call, to any member.
    pub next: u64,
    /// Whether events between `after` and `next` may be missing, because they are no longer in the log or predate the
    /// caller's grant.
    pub gap: bool,
}

/// Publishes an event. The node signs it, so publishers need no grant on the tree and cannot impersonate each other.
async fn publish(
    extensions: Arc<Extensions>,
    context: Context,
    PublishInput { topic, payload }: PublishInput,
) -> Result<EventLogged> {
    extensions.check_is_member()?;
    check_payload(&payload)?;
    let realm = extensions.realm();
    let key = context.caller.key;
    let publisher =
        realm.grantee(&key)?.extension().map_or_else(|| format!("key:{key}"), signer::writer);
    let put = sys::put(KEY, encode(&Announcement { topic, publisher, payload }));
    let outcome = realm.submit_as(&extensions.node.key, vec![put]).await?.pop().unwrap_or_default();
    let logged = EventLogged { index: outcome.index };
    outcome.into_output().map(|_| logged)
}

fn check_payload(payload: &Value) -> Result<()> {
    let bytes = encode(payload).len();
    let depth = depth(payload);
    let excess = if bytes > PAYLOAD_BYTES_MAX {
        format!("{bytes} bytes, and the limit is {PAYLOAD_BYTES_MAX}")
    } else if depth > PAYLOAD_DEPTH_MAX {
        format!("{depth} levels, and the limit is {PAYLOAD_DEPTH_MAX}")
    } else {
        return Ok(());
    };
    Err(Error::invalid(format!("payload: has {excess}; store it as a file, and publish its path")))
}

pub(crate) fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// Returns the next page of events. The subscriber holds the cursor, so the node is stateless between calls.
async fn subscribe(
    extensions: Arc<Extensions>,
    context: Context,
    input: SubscribeInput,
) -> Result<EventPage> {
    extensions.check_is_member()?;
    let topic = input.topic.unwrap_or_default();
    let limit = within("limit", input.limit.unwrap_or(EVENTS_MAX), 1..=EVENTS_MAX)?;
    within("wait_ms", input.wait_ms, 0..=WAIT_MS_MAX)?;
    let ends = Instant::now() + Duration::from_millis(input.wait_ms);
    let newest = extensions.realm().view(context.read).await?.applied().index;
    let after = input.after.unwrap_or(newest);
    if after > newest && context.read == Freshness::Linearizable {
        return Err(Error::invalid(format!(
            "after: is {after}, but the log ends at entry {newest}; pass the `next` value from an earlier answer"
        )));
    }
    extensions.realm().view(Freshness::AtLeast(after)).await?;
    let need = topic::subscribe_need(&topic);
    let interests = Interests { topics: vec![topic], ..Interests::default() };
    let queue = extensions.queues.open(watch::channel(Some(Arc::new(interests))).1, after);
    // On timeout, `next` still records the scan's progress.
    let _ = timeout(SEARCH_MAX, queue.wait(newest)).await;
    let _ = timeout_at(ends, queue.wait(u64::MAX)).await;
    context.allow(&need).await?;
    let (letters, next) = queue.take(limit);
    let realm = extensions.realm();
    let check = ReadCheck::of(realm, &context, need)?.with_past(realm).await?;
    let gap = check.later_start(after + 1).is_some();
    let mut page = EventPage { events: Visible::default(), next, gap };
    for letter in letters {
        match &letter.cause {
            Cause::Published { need, .. } => {
                let event: Published = decode("event", letter.payload.as_bytes())?;
                if let Some(clearance) = check.past(&need.path, event.index) {
                    page.events.push(clearance, event);
                }
            }
            Cause::Resync(_) => page.gap = true,
            Cause::Entry { .. }
            | Cause::Reading { .. }
            | Cause::Schedule { .. }
            | Cause::Job { .. } => {}
        }
    }
    Ok(page)
}

impl Extensions {
    fn check_is_member(&self) -> Result<()> {
        match self.realm().observes() {
            true => Err(Error::conflict(
                "events: this node only observes the realm; use a node that is a member",
            )),
            false => Ok(()),
        }
    }
}
