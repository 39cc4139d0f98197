//! Inspects the files of a stopped node.

use crate::{cluster, divergence::Divergence, identity, realm::state_path};
use althing_log::LogExtent;
use althing_machine::{Halt, Images, Machine};
use althing_protocol::{Error, Hash, Kind, PublicKey, RealmId, Result, realm_id, v1};
use althing_sandbox::Image;
use althing_state::{StateError, Store};
use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

/// The node being repaired. Its log is intact.
pub(super) struct Own {
    pub(super) dir: PathBuf,
    pub(super) realm: RealmId,
    pub(super) key: PublicKey,
    pub(super) log: LogExtent,
    /// What is wrong with the node's state.
    pub(super) why: String,
    /// The members in the node's state. Empty if it is unreadable.
    pub(super) members: Vec<v1::Member>,
    /// Keys of the voters that signed the checkpoint from which this node diverged, if it did.
    pub(super) signers: Vec<String>,
}

impl Own {
    /// Inspects the realm directory `dir` of the node identified by `key`.
    pub(super) fn inspect(dir: &Path, key: &PublicKey) -> Result<Self> {
        let realm = identity::read(dir)?;
        if let Some(shared) = cluster::History::open(dir, None)?.forked_after() {
            return Err(Error::conflict(format!(
                "this node and another member have different writes after entry {shared}, and a repair would discard \
                 those of this node; see `althing salvage --help`"
            )));
        }
        let state = State::read(dir, &realm)?;
        let log = LogExtent::read(&dir.join("log"));
        let log = log.map_err(|error| lost(error, state.member))?;
        if state.member.is_some_and(|member| member != log.node) {
            return Err(Error::conflict(format!(
                "{}: its log belongs to member {}, but its state to another member; restore the \
                 directory from a backup",
                dir.display(),
                log.node
            )));
        }
        let found = Divergence::read(dir).ok().flatten();
        let why = found.as_ref().map(|found| found.reason(dir)).or(state.damage);
        Ok(Self {
            dir: dir.to_owned(),
            realm,
            key: *key,
            log,
            why: why.unwrap_or_else(|| "no damage found".into()),
            members: state.members,
            signers: found.map(|found| found.signers).unwrap_or_default(),
        })
    }
}

/// Information read from the state file.
#[derive(Default)]
struct State {
    member: Option<u64>,
    members: Vec<v1::Member>,
    damage: Option<String>,
}

impl State {
    fn read(dir: &Path, realm: &RealmId) -> Result<Self> {
        let damaged = |damage: String| Ok(Self { damage: Some(damage), ..Self::default() });
        let store = match Store::open(&state_path(dir)) {
            Ok(store) => store,
            Err(error @ (StateError::Locked | StateError::NewerFormat { .. })) => {
                return Err(Error::unavailable(error.to_string()));
            }
            Err(error) => return damaged(error.to_string()),
        };
        let found = realm_id(&store.genesis());
        if found != *realm {
            return damaged(format!("the state belongs to realm {found}"));
        }
        let Ok(member) = cluster::member_of(&store) else {
            return damaged("the state does not say which member it is".into());
        };
        // A repair must not resurrect a removed member.
        cluster::check_is_member(&store, member)?;
        let members = match machine(*realm).members(&store.view()) {
            Ok(members) => members,
            Err(error) => return damaged(error.to_string()),
        };
        let damage = store.check().err().map(|error| error.to_string());
        Ok(Self { member: Some(member), members, damage })
    }
}

/// Creates a machine that can read the state but cannot run images.
pub(crate) fn machine(realm: RealmId) -> Machine {
    struct None;
    impl Images for None {
        fn image(&self, _: &Hash) -> Result<Result<Arc<Image>>, Halt> {
            Err(Halt::new("no image is run while the node is stopped"))
        }
    }
    Machine::new(realm, Arc::new(None), Vec::new())
}

/// Adds the remedy to the error for a lost or damaged log. Other errors pass unchanged.
fn lost(error: Error, member: Option<u64>) -> Error {
    if !matches!(error.kind, Kind::NotFound | Kind::Internal) {
        return error;
    }
    let (who, id) = match member {
        Some(id) => (format!("member {id}"), id.to_string()),
        None => ("the member that it was".into(), "ID".into()),
    };
    Error::conflict(format!(
        "this node cannot come back as {who}: {}. The record of its votes and acknowledgements is lost. \
         On another member, run `althing member remove {id}`, then `althing invite`. Here, run the `althing \
         join` command that `invite` prints, with an empty data directory",
        error.message
    ))
}
