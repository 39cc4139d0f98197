//! Ends the grants of a removed machine, after an heir has taken over what runs with them.
//!
//! The heir is the owner who removes the machine. If it left by itself, or a key signed its removal, an owner's machine
//! steps in. An heir is always an owner, so the last owner never loses its rights.

pub(crate) mod estate;

use crate::{LOCAL, data_dir, labels, tokens};
use althing_client::Keystore;
use althing_context::{
    Feature, Features, NodeContext, Problem, ProblemKinds, Problems, RunningNode, Runs, Urgency,
    Wake,
    access::{self, RESERVED},
};
use althing_operations::{Context, Freshness, Operation, sys::settled_key};
use althing_protocol::{PublicKey, RequiredGrant, Result, SYS, sys, v1};
use althing_realm::kv;
use futures::future::{BoxFuture, ok};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// How long the remover has, before an owner's machine steps in.
const REMOVER_WAIT: Duration = Duration::from_secs(10);
/// How long the owners' machines have, before a person is called.
const MACHINE_WAIT: Duration = Duration::from_secs(20);
const PROBLEM: &str = "removed-rights";

/// The keys that still have grants, by the id of their removed member.
type Unsettled = BTreeMap<u64, Vec<PublicKey>>;

pub(crate) struct Succession {
    node: NodeContext,
    /// Signs with the key of the caller `local`.
    as_local: NodeContext,
    features: Features,
    /// When this node first saw each removed member that still has grants.
    seen: Mutex<BTreeMap<u64, Instant>>,
    one_at_a_time: tokio::sync::Mutex<()>,
}

impl Succession {
    pub(crate) fn new(node: NodeContext, features: Features, data: &Path) -> Result<Arc<Self>> {
        let mut as_local = node.clone();
        as_local.key = Keystore::open(data_dir::callers(data))?.load(LOCAL)?;
        let (seen, one_at_a_time) = Default::default();
        Ok(Arc::new(Self { node, as_local, features, seen, one_at_a_time }))
    }

    /// Makes the caller of `remover` the heir. Returns what to tell it. The removal holds whatever happens here.
    pub(crate) async fn after_removal(&self, remover: &Context) -> Option<String> {
        let lines = self.settle(remover).await.unwrap_or_else(|error| {
            vec![format!("its grants stay until an owner's machine ends them: {}", error.message)]
        });
        (!lines.is_empty()).then(|| lines.join("\n"))
    }

    async fn settle(&self, heir: &Context) -> Result<Vec<String>> {
        let _alone = self.one_at_a_time.lock().await;
        let mut lines = Vec::new();
        for (member, keys) in self.unsettled(Freshness::Linearizable).await? {
            if keys.contains(&heir.caller.key) {
                continue;
            }
            check_is_owner(heir).await?;
            for key in keys {
                lines.extend(estate::hand_over(&self.node, &self.features, key, heir).await?);
                tokens::end(&self.node.realm, heir, &key).await?;
            }
            heir.submit_each(vec![sys::put(settled_key(member), "ended")]).await?;
            lines.push(format!("the grants of member {member} have ended"));
        }
        Ok(lines)
    }

    async fn unsettled(&self, read: Freshness) -> Result<Unsettled> {
        let realm = Arc::clone(&self.node.realm);
        let own = self.as_local.key.public();
        let find = self.node.read(read, move |view| {
            let (current, removed): (Vec<_>, Vec<_>) =
                realm.all_members(view)?.into_iter().partition(v1::Member::is_current);
            // A machine that joins again with a copy of its keys is no stranger.
            let in_use: BTreeSet<_> = current.iter().flat_map(keys_of).chain([own]).collect();
            let (grants, now_us) = realm.grants()?;
            let mut unsettled = Unsettled::new();
            for member in removed {
                let mut keys = keys_of(&member);
                keys.retain(|key| !in_use.contains(key) && grants.names(key, now_us));
                if !keys.is_empty() && kv::get(view, &settled_key(member.id))?.is_none() {
                    unsettled.insert(member.id, keys);
                }
            }
            Ok(unsettled)
        });
        find.await
    }

    async fn round(self: Arc<Self>) -> Result<Wake> {
        let unsettled = self.unsettled(Freshness::Local).await?;
        let longest = {
            let mut seen = self.seen.lock();
            seen.retain(|member, _| unsettled.contains_key(member));
            let waits =
                unsettled.keys().map(|id| seen.entry(*id).or_insert_with(Instant::now).elapsed());
            waits.max()
        };
        let Some(longest) = longest else { return Ok(Wake::OnChange(POLL_INTERVAL)) };
        let mut heir = self.as_local.as_caller(Freshness::Linearizable);
        heir.caller.name = LOCAL.into();
        if longest >= REMOVER_WAIT && check_is_owner(&heir).await.is_ok() {
            for line in self.settle(&heir).await? {
                tracing::warn!("after the removal of a machine: {line}");
            }
        }
        Ok(Wake::Poll(POLL_INTERVAL))
    }
}

async fn check_is_owner(heir: &Context) -> Result<()> {
    heir.allow(&RequiredGrant::new(SYS, "grant")).await?;
    heir.allow(&RequiredGrant::new(SYS, "revoke")).await?;
    heir.allow(&access::need("put", RESERVED)).await
}

/// The keys on a member's machine: those of its node, its caller `local` and its worker.
fn keys_of(member: &v1::Member) -> Vec<PublicKey> {
    let labels =
        member.labels.iter().filter(|it| [labels::LOCAL, labels::WORKER_KEY].contains(&&*it.name));
    let node = PublicKey::try_from(member.key.as_slice()).ok();
    labels.filter_map(|label| label.value.parse().ok()).chain(node).collect()
}

impl Feature for Succession {
    fn name(&self) -> &'static str {
        "removed machines"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.repeat("ending their grants", Runs::OnMembers, &self, Self::round);
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &[PROBLEM], urgency: Urgency::Data, are_found_late: true }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        let seen = self.seen.lock();
        let overdue = seen.iter().find(|(_, since)| since.elapsed() >= MACHINE_WAIT);
        let problem = overdue.map(|(member, _)| {
            let reason = format!("Whoever has the disk of the former member {member} can use its keys.");
            let remedy = "Make one of the remaining machines an owner. It then takes over, and ends those rights.";
            Problem::new(PROBLEM, "A removed machine still has rights", reason, remedy).command("althing own")
        });
        let pending = Vec::from_iter((!seen.is_empty()).then(|| PROBLEM.to_owned()));
        Box::pin(ok(Problems { present: Vec::from_iter(problem), pending }))
    }
}
