//! Device passwords.
//!
//! A password is a device of its person, with a key that is derived from it. So its rights are that person's at every
//! moment, but only for files: [`Login::confine`] sees to that in the node, and the device's limits in the log.

mod credentials;
mod guesses;
mod login;
mod operations;
mod people;
mod phone;
mod store;
mod sweep;
mod wrapped;

pub use credentials::{Password, PasswordId};
pub use guesses::Guesses;
pub use login::Login;
pub use people::Signers;

use althing_address::Address;
use althing_capsules::{Capsules, FolderPath};
use althing_context::{Feature, NodeContext, RunningNode, Runs};
use althing_operations::{Caller, Operation};
use althing_protocol::{Error, Result, TOKEN_ROLE};
use credentials::Credentials;
use http::HeaderMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Instant;
use store::Store;

/// Makes, checks and revokes the passwords of devices.
pub struct Passwords {
    node: NodeContext,
    capsules: Arc<Capsules>,
    address: Arc<Address>,
    local: SocketAddr,
    store: Store,
    guesses: Guesses,
    signers: OnceLock<Weak<dyn Signers>>,
    /// Held during a change, so that a repeated request does not repeat its grants.
    changing: tokio::sync::Mutex<()>,
}

impl Passwords {
    /// Creates the feature. `local` is the address for clients on this machine.
    pub fn new(
        node: NodeContext,
        capsules: &Arc<Capsules>,
        address: &Arc<Address>,
        local: SocketAddr,
    ) -> Arc<Self> {
        Arc::new(Self {
            node: node.clone(),
            capsules: Arc::clone(capsules),
            address: Arc::clone(address),
            local,
            store: Store::new(node, capsules),
            guesses: Guesses::default(),
            signers: OnceLock::new(),
            changing: tokio::sync::Mutex::new(()),
        })
    }

    /// Connects the node's keys. Only the first call has an effect.
    pub fn attach(&self, signers: Weak<dyn Signers>) {
        self.signers.get_or_init(|| signers);
    }

    fn signers(&self) -> Result<Arc<dyn Signers>> {
        let signers = self.signers.get().and_then(Weak::upgrade);
        signers.ok_or_else(|| Error::unavailable("this node is starting or stopping; try again"))
    }

    /// Checks a request's Basic credentials. The read is linearizable, so no member accepts a revoked password.
    ///
    /// # Errors
    /// `denied` for missing or wrong credentials; `exhausted` instead if `source` has tried too many.
    pub async fn authenticate(&self, headers: &HeaderMap, source: IpAddr) -> Result<Login> {
        let Credentials { user, password } = Credentials::of(headers).ok_or_else(refused)?;
        let id = password.id();
        let mut refusal = None;
        if !self.store.is_unlocked(id) {
            refusal = self.guesses.admit(source, id, Instant::now()).err();
        }
        if refusal.is_some() {
            // A guesser may share its address with the household, as behind a proxy. So the check is only delayed.
            tokio::time::sleep(guesses::DELAY).await;
        }
        let unlocked = self.store.unlock(&password).await?;
        let unlocked = unlocked.ok_or_else(|| refusal.unwrap_or_else(refused))?;
        self.guesses.forgive(source, id);
        let device = &unlocked.device;
        if user != device.person || !self.signers()?.sign_in(&unlocked.key) {
            return Err(refused());
        }
        let signer = Some(unlocked.key.public()).filter(|key| *key != unlocked.holder);
        Ok(Login {
            // `local` is named like a token too, since it has no exemptions on other members.
            caller: Caller {
                key: unlocked.holder,
                name: format!("{TOKEN_ROLE}{user}"),
                device: signer,
            },
            device: device.name.clone(),
            camera: device.folder.as_deref().map(FolderPath::new),
            id,
            realm: Arc::clone(self.capsules.realm()),
        })
    }
}

fn refused() -> Error {
    Error::denied(
        "the user name or password is missing, wrong or revoked; make a device password on the page, or with \
         `althing password new DEVICE`, adding --camera for a phone",
    )
}

impl Feature for Passwords {
    fn name(&self) -> &'static str {
        "device passwords"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.repeat("deletes ended passwords", Runs::OnLeader, &self, sweep::round);
    }
}
