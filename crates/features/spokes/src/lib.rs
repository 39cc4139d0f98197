//! Spokes push readings to a hub, and receive commands in the responses.
//!
//! ```text
//!   spoke's realm ──> Outbox ──> POST /push ──> Hub ──> Inbox ──> hub's realm <── action:command.*
//!   spoke's board <── obey <───── answer <───── Hub <── /commands/SPOKE/DEVICE
//!   member's board <── obey <────────────────────────── /commands/MEMBER/DEVICE
//! ```
//!
//! The hub stores the cursor with the readings, and includes it in each response. Spokes therefore persist no delivery
//! state, and a hub restored from a snapshot re-requests the readings it lost.
//!
//! `letter` defines the wire format, and `commands/store` the storage layout for commands.

pub mod api;
mod commands;
mod hub;
mod letter;
mod list;
mod problems;
mod spoke;

pub use commands::{Command, CommandShown, CommandState, Commands, Obey, Sent, Target, grants};
pub use hub::Hub;
pub use letter::{Greeting, PUSH};
pub use list::{Link, LinkState, Refused, SpokeList, SpokeShown, grant_command};
pub use problems::away;
pub use spoke::{HubAddress, HubOptions};

use althing_context::{Feature, NodeContext, ProblemKinds, Problems, Runs, Urgency};
use althing_operations::{Freshness, Nothing, Operation, RequiredGrant};
use althing_protocol::{Result, SYS};
use althing_readings::transfer;
use althing_realm::{Realm, blocking};
use commands::CommandStore;
use futures::future::{BoxFuture, ok};
use parking_lot::Mutex;
use std::sync::Arc;

/// A node's role.
#[derive(Clone, Debug)]
pub enum Role {
    /// Neither receives nor sends pushes.
    Voter,
    /// Receives pushes from spokes.
    Hub,
    /// Pushes its readings to a hub.
    Spoke(HubOptions),
}

/// A node's settings for hubs, spokes and commands.
pub struct Options {
    /// The node's role.
    pub role: Role,
    /// The machine's name, from which the prefix of its series is derived.
    pub name: String,
    /// The command handler for the machine's board, if it has one.
    pub obey: Option<Obey>,
}

/// A node's hub, spoke and command services.
pub struct Spokes {
    node: NodeContext,
    store: CommandStore,
    hub: Option<Arc<Hub>>,
    link: Option<Arc<Mutex<Link>>>,
}

impl Spokes {
    /// Starts the tasks that the role and the board need.
    pub fn new(node: NodeContext, options: Options) -> Arc<Self> {
        let Options { role, name, obey } = options;
        let store = CommandStore { realm: Arc::clone(&node.realm), secret: node.key.clone() };
        let mut hub = None;
        let mut link = None;
        match role {
            Role::Voter => {}
            Role::Hub => hub = Some(Arc::new(Hub::new(store.clone()))),
            Role::Spoke(options) => {
                let spoke = spoke::Spoke::new(store.clone(), options, &name, obey.clone());
                link = Some(Arc::clone(&spoke.link));
                let spoke = Arc::new(tokio::sync::Mutex::new(spoke));
                node.spawn("pushing to the hub", &spoke, async |spoke| {
                    spoke.lock().await.run().await;
                });
            }
        }
        if let Some(hub) = &hub {
            node.work("keeping the histories", Runs::OnMembers, hub, hub::Histories::new);
        }
        let commands = &Arc::new(store.clone());
        if let Some(obey) = obey.filter(|_| !node.realm.observes()) {
            node.spawn("obeying commands", commands, move |store| {
                commands::serve((*store).clone(), name.clone(), obey.clone())
            });
        }
        node.repeat("deleting old commands", Runs::OnLeader, commands, commands::sweep);
        Arc::new(Self { node, store, hub, link })
    }

    /// The hub, if this node is one.
    pub fn hub(&self) -> Option<&Arc<Hub>> {
        self.hub.as_ref()
    }

    /// The state of the connection to the hub, if this node is a spoke.
    pub fn link(&self) -> Option<Link> {
        self.link.as_ref().map(|link| link.lock().clone())
    }

    /// Returns the machines that this hub recently rejected.
    pub fn refused(&self) -> Vec<Refused> {
        self.hub.as_ref().map_or_else(Vec::new, |hub| hub.refused())
    }

    /// The spokes of this realm, and this node's connection to its hub.
    ///
    /// # Errors
    /// `unavailable` when the realm has stopped.
    pub async fn standing(&self, read: Freshness) -> Result<SpokeList> {
        let realm = Arc::clone(&self.node.realm);
        let view = self.node.realm.view(read).await?;
        let holders = blocking(move || transfer::holders(&realm, &view)).await?;
        let shown = |holder: transfer::Holder| {
            let noted_us = hub::Note::read(&holder.note?).heard_us;
            let heard_us = self.hub.as_ref().and_then(|hub| hub.heard_us(&holder.name));
            let key = holder.key.to_string();
            let heard_us = heard_us.unwrap_or(noted_us);
            Some(SpokeShown { name: holder.name, key, heard_us })
        };
        Ok(SpokeList {
            key: self.node.key.public().to_string(),
            is_hub: self.hub.is_some(),
            hub: self.link(),
            spokes: holders.into_iter().filter_map(shown).collect(),
            refused: self.refused(),
        })
    }
}

impl Feature for Spokes {
    fn name(&self) -> &'static str {
        "spokes"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        let list = Operation::needing(
            api::SPOKE_LIST,
            "Lists the spokes of this realm, and shows how this node reaches its own hub.",
            RequiredGrant::new(SYS, "status"),
            althing_operations::with(&self, |spokes, context, _: Nothing| async move {
                spokes.standing(context.read).await
            }),
        );
        let mut all = commands::operations(&Arc::new(self.store.clone()));
        all.push(list.example(serde_json::json!({})));
        all
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["hub@*", "spoke-*"], urgency: Urgency::Data, are_found_late: true }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(ok(problems::all(self.link().as_ref(), &self.refused(), now_us)))
    }
}

/// Returns a log entry's timestamp, 0 if it has none, or `None` if the entry is missing.
async fn time_of_entry(realm: &Realm, index: u64) -> Option<u64> {
    let found = realm.entries(index, 1, 0).await.ok()?.pop()?;
    let Some(bytes) = found.entry else { return Some(0) };
    let entry = <althing_protocol::v1::Entry as prost::Message>::decode(bytes);
    entry.ok().map(|entry| entry.timestamp_us)
}

#[cfg(test)]
mod tests;
