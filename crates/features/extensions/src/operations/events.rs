//! Publishing events at topics, and waiting for them.

use crate::{
    Extensions, Published, api,
    fence::NODE,
    letter::{Cause, Interests},
    record::{decode, encode},
    signer, topic,
};
use althing_operations::{Context, Freshness, GrantTemplate, Operation, with};
use althing_outbound::events::{Announcement, KEY};
use althing_protocol::{EXTENSION_ROLE, Error, Result, limits::within, sys};
use althing_realm::access::{ReadCheck, Visible};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::watch,
    time::{Instant, timeout, timeout_at},
};

/// A payload as JSON, in bytes.
const PAYLOAD_BYTES_MAX: usize = 64 << 10;
/// The maximum nesting depth. Parsers have limits, and one event must not break every subscriber.
const PAYLOAD_DEPTH_MAX: usize = 32;
const WAIT_MS_MAX: u64 = 30_000;
const EVENTS_MAX: usize = 1_000;
/// One call searches old entries for this long.
const SEARCH_MAX: Duration = Duration::from_secs(10);

pub(super) fn operations(extensions: &Arc<Extensions>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::EVENTS_PUBLISH,
            "Writes an event into the log, for the subscribers of its topic.",
            GrantTemplate::new(NODE, topic::PUBLISH).at("topic"),
            |PublishInput { topic, .. }: &_| topic::checked_need(topic::PUBLISH, Some(topic)),
            with(extensions, publish),
        )
        .example(json!({"topic": "door/opened", "payload": {"room": "hall"}})),
        Operation::query(
            api::EVENTS_SUBSCRIBE,
            "Returns the next events of a topic and of the topics below it. It can wait for them.",
            GrantTemplate::new(NODE, topic::SUBSCRIBE).at("topic"),
            |input: &SubscribeInput| topic::checked_need(topic::SUBSCRIBE, input.topic.as_deref()),
            with(extensions, subscribe),
        )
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
    /// The topic. Default: all topics.
    pub topic: Option<String>,
    /// Only events after this entry of the log: the `next` of the last answer. Default: events from now on.
    pub after: Option<u64>,
    /// If there is no event, the call waits this long for one: 0 to 30,000. Default: 0.
    #[serde(default)]
    pub wait_ms: u64,
    /// The answer ends with the entry that holds this many events: 1 to 1,000. Default: 1,000.
    pub limit: Option<usize>,
}

/// The next events of a subscriber.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct EventPage {
    /// The events, in the order of the log.
    pub events: Visible<Published>,
    /// The `after` of the next call, at any member.
    pub next: u64,
    /// Whether events between `after` and `next` may be missing: the log has lost them, or they are older than the
    /// caller's grant.
    pub gap: bool,
}

/// The node signs, so a publisher needs no grant on the tree and cannot impersonate another.
async fn publish(
    extensions: Arc<Extensions>,
    context: Context,
    PublishInput { topic, payload }: PublishInput,
) -> Result<EventLogged> {
    extensions.check_is_member()?;
    check_payload(&payload)?;
    let realm = extensions.realm();
    let key = context.caller.key;
    let (grants, _) = realm.grants()?;
    let extension = grants.roles(&key).find_map(|role| role.strip_prefix(EXTENSION_ROLE));
    let publisher = extension.map_or_else(|| format!("key:{key}"), signer::writer);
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

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

/// The subscriber tracks its own cursor, so the node keeps no state between calls.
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
    let need = topic::need(topic::SUBSCRIBE, &topic);
    let interests = Interests { paths: Vec::new(), topics: vec![topic] };
    let queue = extensions.queues.open(watch::channel(Some(Arc::new(interests))).1, after);
    // If time runs out, `next` still tells how far the search has come.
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
            Cause::Entry { .. } => {}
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
