//! Ends an upgrade: switches the realm to the newest semantics once all members run this version.
//!
//! Nodes may not switch in their own name. An owner's machine signs with its caller `local`, which holds the grant.

mod stage;

use crate::{callers::LOCAL, data_dir, labels};
use althing_client::Keystore;
use althing_context::{
    Feature, NodeContext, ProblemKinds, Problems, RunningNode, Runs, Urgency, Wake, Worker,
    note_error,
};
use althing_operations::Operation;
use althing_protocol::{Backoff, PublicKey, RequiredGrant, Result, SEMANTICS, SYS, SecretKey, sys};
use althing_realm::MemberShown;
use futures::future::BoxFuture;
use stage::Stage;
use std::{
    path::Path,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The longest pause after a failed switch. Each attempt writes the whole state.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(600);
/// How long after its start a node expects the switch, before it calls a person.
const SWITCH_WAIT: Duration = Duration::from_secs(30);

pub(crate) struct Upgrade {
    node: NodeContext,
    local: SecretKey,
    started: Instant,
}

impl Upgrade {
    pub(crate) fn new(node: NodeContext, data: &Path) -> Result<Arc<Self>> {
        let local = Keystore::open(data_dir::callers(data))?.load(LOCAL)?;
        Ok(Arc::new(Self { node, local, started: Instant::now() }))
    }

    fn may_switch(&self, key: &PublicKey) -> bool {
        self.node.realm.allow(key, &RequiredGrant::new(SYS, "semantics")).is_ok()
    }

    async fn stage(&self) -> Result<Stage> {
        let realm = &self.node.realm;
        // An observer knows too little of the members, and follows their switch.
        if realm.observes() || realm.is_upgraded()? {
            return Ok(Stage::Done);
        }
        let is_owner = |member: &MemberShown| {
            let local = member.labels.get(labels::LOCAL).and_then(|key| key.parse().ok());
            local.is_some_and(|key| self.may_switch(&key))
        };
        Ok(Stage::of(&realm.members_now().await?.members, is_owner))
    }

    /// The leader asks each member again, and saves a snapshot first.
    async fn switch(&self) -> Result<()> {
        let switch = vec![sys::semantics(SEMANTICS, false)];
        for outcome in self.node.realm.submit_as(&self.local, switch).await? {
            outcome.into_output()?;
        }
        tracing::info!(
            "all members run this version, so the realm switched to semantics {SEMANTICS}"
        );
        Ok(())
    }
}

/// Works until the realm has switched, whoever did that.
struct Switcher {
    upgrade: Arc<Upgrade>,
    retries: Backoff,
}

impl Worker for Switcher {
    async fn round(&mut self) -> Result<Wake> {
        let Self { upgrade, retries } = self;
        Ok(match upgrade.stage().await? {
            Stage::Done => Wake::Never,
            Stage::Ready { .. } if upgrade.may_switch(&upgrade.local.public()) => {
                let Err(error) = upgrade.switch().await else { return Ok(Wake::Never) };
                tracing::warn!(%error, "the switch to semantics {SEMANTICS} failed, and is tried again");
                note_error(&error);
                Wake::After(retries.pause())
            }
            _ => {
                retries.reset();
                Wake::Poll(POLL_INTERVAL)
            }
        })
    }
}

impl Feature for Upgrade {
    fn name(&self) -> &'static str {
        "upgrade"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        if !self.node.realm.is_upgraded().unwrap_or(false) {
            let retries = Backoff::new(POLL_INTERVAL, RETRY_PAUSE_MAX);
            self.node.work("switching the semantics", Runs::Everywhere, &self, move |upgrade| {
                Switcher { upgrade, retries }
            });
        }
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &[stage::PROBLEM], urgency: Urgency::Data, ..ProblemKinds::default() }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async {
            Ok(match self.stage().await? {
                Stage::Ready { has_owner: true } if self.started.elapsed() < SWITCH_WAIT => {
                    Problems { present: Vec::new(), pending: vec![stage::PROBLEM.into()] }
                }
                stage => Problems { present: Vec::from_iter(stage.problem()), pending: Vec::new() },
            })
        })
    }
}
