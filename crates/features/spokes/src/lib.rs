//! Hubs and spokes: readings go to a hub, and commands come back.
//!
//! ```text
//!   spoke's realm ──> Outbox ──> POST /push ──> Hub ──> Inbox ──> hub's realm <── action:command.*
//!   spoke's board <── obey <───── answer <───── Hub <── /commands/SPOKE/DEVICE
//!   member's board <── obey <────────────────────────── /commands/MEMBER/DEVICE
//! ```
//!
//! The hub keeps the cursor beside the readings, and each answer tells it. So a spoke writes nothing for a
//! delivery, and a hub that goes back to a snapshot asks again for the readings that it has lost.
//!
//! `letter` has the bytes of pushes and answers. `commands/store` has the keys of commands.

pub mod api;
mod commands;
mod hub;
mod letter;
mod list;
mod spoke;

pub use commands::{
    Command, CommandShown, CommandState, Commands, Obey, Sent, Target, grants, missing_grants,
};
pub use hub::Hub;
pub use letter::{Greeting, PUSH};
pub use list::{Link, LinkState, Refused, SpokeList, SpokeShown, grant_command};
pub use spoke::{HubAddress, HubOptions};

use althing_operations::{Freshness, GrantNeeded, Need, Nothing, Operation};
use althing_protocol::{PublicKey, Result, SYS, SecretKey};
use althing_readings::transfer;
use althing_realm::{Realm, blocking};
use commands::CommandStore;
use parking_lot::{Mutex, MutexGuard};
use std::sync::Arc;
use tokio::task::JoinSet;

/// The part that a node has.
#[derive(Clone, Debug)]
pub enum Role {
    /// It neither takes nor sends pushes.
    Voter,
    /// It takes the pushes of spokes.
    Hub,
    /// It pushes its readings to a hub.
    Spoke(HubOptions),
}

/// The node that hubs, spokes and commands start with.
pub struct Options {
    /// Its part.
    pub role: Role,
    /// The name of its machine. Its series begin with a name like this one.
    pub name: String,
    /// Its key.
    pub secret: SecretKey,
    /// Its board, if it has one.
    pub obey: Option<Obey>,
}

/// The hub, the spoke and the commands of one node.
pub struct Spokes {
    realm: Arc<Realm>,
    key: PublicKey,
    hub: Option<Arc<Hub>>,
    link: Option<Arc<Mutex<Link>>>,
    tasks: Mutex<JoinSet<()>>,
}

impl Spokes {
    /// Starts the tasks that the role and the board need. They run until [`stop`](Self::stop).
    pub fn start(realm: &Arc<Realm>, options: Options) -> Arc<Self> {
        let Options { role, name, secret, obey } = options;
        let store = CommandStore { realm: Arc::clone(realm), secret: secret.clone() };
        let (mut tasks, mut hub, mut link) = (JoinSet::new(), None, None);
        match role {
            Role::Voter => {}
            Role::Hub => hub = Some(Arc::new(Hub::new(store.clone()))),
            Role::Spoke(options) => {
                let spoke = spoke::Spoke::new(store.clone(), options, &name, obey.clone());
                link = Some(spoke.link());
                tasks.spawn(spoke.run());
            }
        }
        if !realm.observes() {
            if let Some(hub) = &hub {
                tasks.spawn(Arc::clone(hub).keep_histories());
            }
            if let Some(obey) = obey {
                tasks.spawn(commands::serve(store.clone(), name, obey));
            }
            tasks.spawn(commands::sweep(store));
        }
        let (realm, key, tasks) = (Arc::clone(realm), secret.public(), Mutex::new(tasks));
        Arc::new(Self { realm, key, hub, link, tasks })
    }

    /// Ends the tasks. The future is ready once no task holds the realm; the tasks also end without it.
    pub fn stop(&self) -> impl Future<Output = ()> + use<> {
        let mut tasks = std::mem::take(&mut *locked(&self.tasks));
        async move { tasks.shutdown().await }
    }

    /// The hub, if this node is one.
    pub fn hub(&self) -> Option<&Arc<Hub>> {
        self.hub.as_ref()
    }

    /// How the way to the hub is, if this node is a spoke.
    pub fn link(&self) -> Option<Link> {
        self.link.as_ref().map(|link| locked(link).clone())
    }

    /// The machines that this hub has refused lately.
    pub fn refused(&self) -> Vec<Refused> {
        self.hub.as_ref().map_or_else(Vec::new, |hub| hub.refused())
    }

    /// The spokes of this realm, and this node's way to its hub.
    ///
    /// # Errors
    /// `unavailable` when the realm has stopped.
    pub async fn standing(&self, read: Freshness) -> Result<SpokeList> {
        let (realm, view) = (Arc::clone(&self.realm), self.realm.view(read).await?);
        let holders = blocking(move || transfer::holders(&realm, &view)).await?;
        let shown = |holder: transfer::Holder| {
            let noted_us = hub::Note::read(&holder.note?).heard_us;
            let heard_us = self.hub.as_ref().and_then(|hub| hub.heard_us(&holder.name));
            let (key, heard_us) = (holder.key.to_string(), heard_us.unwrap_or(noted_us));
            Some(SpokeShown { name: holder.name, key, heard_us })
        };
        Ok(SpokeList {
            key: self.key.to_string(),
            is_hub: self.hub.is_some(),
            hub: self.link(),
            spokes: holders.into_iter().filter_map(shown).collect(),
            refused: self.refused(),
        })
    }
}

/// Everything that can be done with spokes and commands.
pub fn operations(spokes: &Arc<Spokes>) -> Vec<Operation> {
    let mut all = commands::operations(&spokes.realm, spokes.key);
    all.push(
        Operation::query(
            api::SPOKE_LIST,
            "Lists the spokes of this realm, and tells how this node reaches its own hub.",
            GrantNeeded::new(SYS, "status"),
            |_: &Nothing| Ok(Need::new(SYS, "status")),
            althing_operations::with(spokes, |spokes, context, _: Nothing| async move {
                spokes.standing(context.read).await
            }),
        )
        .example(serde_json::json!({})),
    );
    all
}

/// A value is whole at all times, so a panic elsewhere leaves nothing half done.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock()
}

/// The time of an entry by the log's clock; 0 for an entry without one. None if the log lacks the entry.
async fn time_of_entry(realm: &Realm, index: u64) -> Option<u64> {
    let found = realm.entries(index, 1, 0).await.ok()?.pop()?;
    let Some(bytes) = found.entry else { return Some(0) };
    let entry = <althing_protocol::v1::Entry as prost::Message>::decode(bytes);
    entry.ok().map(|entry| entry.timestamp_us)
}

#[cfg(test)]
mod tests;
