//! Automations: rules that switch devices on and off.
//!
//! ```text
//!   on the leader:   readings, problems, clock ──> watch ──> decision ──> automation ── pending ──> runner ──> any action
//!                                                                           └── demands ──> device ──> a switch
//!   on any node:     past readings ──────────────> trial ──> decision
//! ```
//!
//! Start with `decision`, the switching logic. `automation` applies a decision, `words` describes it, and `stored`
//! defines the storage format. `acting` restricts actions to the author's permissions. `sensor` catches values between
//! polls, and `evidence` tracks their reliability. `wiring` turns rule states into demands, which `device` resolves per
//! device. `edit` and `draft` turn a request into a rule, and `patterns` keeps its wildcards current.
//!
//! Out of scope: reading sources and webhook URLs.

mod acting;
pub mod api;
mod automation;
mod confirmation;
mod decision;
mod device;
mod draft;
mod echoes;
mod edit;
mod evidence;
mod history;
mod operations;
mod patterns;
mod problems;
mod recovery;
mod rule;
mod runner;
mod sensor;
mod shown;
mod stored;
#[cfg(test)]
mod tests;
mod times;
mod trial;
mod watch;
mod wiring;
mod words;

pub use operations::edit_grant;

use althing_alarms::Alarms;
use althing_context::{
    Duty, Feature, NamedKey, NodeContext, ProblemKinds, Problems, RunningNode, Runs, Urgency,
    records::{self, Records},
};
use althing_keys::Keyring;
use althing_mqtt::Mqtt;
use althing_operations::{Context, Operation};
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::Freshness;
use automation::Automation;
use futures::future::BoxFuture;
use std::sync::{Arc, OnceLock, Weak};

/// A node's automation service. Only the leader evaluates rules.
pub struct Automations {
    node: NodeContext,
    records: Records<Automation>,
    devices: Records<device::Device>,
    mqtt: Arc<Mqtt>,
    /// Derives the signing keys from the realm keys.
    keyring: Arc<Keyring>,
    alarms: Arc<Alarms>,
    /// They outlive a term, so that a deposed leader still records its last attempt.
    runners: runner::Runners,
    running_node: OnceLock<Weak<dyn RunningNode>>,
    /// Serialises set and remove operations, which each span several log entries.
    changing: tokio::sync::Mutex<()>,
}

impl Automations {
    /// Creates the service without starting it.
    pub fn new(
        node: NodeContext,
        keyring: &Arc<Keyring>,
        alarms: &Arc<Alarms>,
        mqtt: &Arc<Mqtt>,
    ) -> Arc<Self> {
        // Use a short MQTT lease whenever automations exist, since they may depend on MQTT inputs.
        mqtt.prefer_short_lease(|view| Ok(!records::names(view, stored::PREFIX, 1)?.is_empty()));
        // Likewise for devices, which an extension may control.
        mqtt.prefer_short_lease(|view| Ok(!records::names(view, device::PREFIX, 1)?.is_empty()));
        let automations = Arc::new(Self {
            devices: node.records(device::PREFIX),
            mqtt: Arc::clone(mqtt),
            records: node.records(stored::PREFIX),
            node,
            keyring: Arc::clone(keyring),
            alarms: Arc::clone(alarms),
            runners: runner::Runners::default(),
            running_node: OnceLock::new(),
            changing: tokio::sync::Mutex::default(),
        });
        mqtt.guard_commands(Arc::<Self>::downgrade(&automations));
        automations
    }

    fn running_node(&self) -> Result<Arc<dyn RunningNode>> {
        let node = self.running_node.get().and_then(Weak::upgrade);
        node.ok_or_else(|| Error::unavailable("this node is shutting down; try another node"))
    }
}

impl Feature for Automations {
    fn name(&self) -> &'static str {
        "automations"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self).into_iter().chain(device::operations::all(&self)).collect()
    }

    fn start(self: Arc<Self>, node: Weak<dyn RunningNode>) {
        self.running_node.get_or_init(|| node);
        self.node.work("evaluating the automations", Runs::OnLeader, &self, watch::Watcher::new);
        self.node.repeat("following wildcards", Runs::OnLeader, &self, patterns::follow);
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds {
            ids: &["automation-*", "device-*"],
            urgency: Urgency::Requested,
            are_found_late: false,
        }
    }

    fn problems(&self, _now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move {
            Ok(Problems { present: problems::all(self).await?, pending: Vec::new() })
        })
    }

    fn estate(self: Arc<Self>, key: PublicKey) -> BoxFuture<'static, Result<Vec<String>>> {
        Box::pin(operations::estate(self, key))
    }

    fn hand_over(
        self: Arc<Self>,
        from: PublicKey,
        heir: Context,
    ) -> BoxFuture<'static, Result<Vec<Result<String>>>> {
        Box::pin(operations::hand_over(self, from, heir))
    }

    fn named_keys(&self) -> BoxFuture<'_, Result<Vec<NamedKey>>> {
        Box::pin(async move {
            let mut named = Vec::new();
            for name in self.records.all(Freshness::Local).await?.into_keys() {
                for key in acting::keys(self, &name).await? {
                    let name = format!("automation {name}");
                    named.push(NamedKey { key: key.public(), name, kind: "automation" });
                }
            }
            Ok(named)
        })
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        Box::pin(async move {
            let automations = self.records.all(Freshness::Local).await?;
            let mut duties = Vec::new();
            if automations.is_empty() {
                return Ok(duties);
            }
            let key = self.node.key.public();
            let node = althing_readings::node_name(&self.node.realm, &key, "").await?;
            for (name, automation) in automations {
                if automation.reads_from(&node) {
                    // Include the node in the id, since a sensor cannot fail over to another machine.
                    let loss = format!("the automation {name} gets no readings");
                    duties.push(Duty::new(format!("automation/{name}/{node}"), loss));
                }
            }
            Ok(duties)
        })
    }
}
