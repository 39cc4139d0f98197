//! The context of an operation: caller, read freshness and authorisation.

pub use althing_protocol::RequiredGrant;
use althing_protocol::{Error, Kind, PublicKey, Result, v1};
use futures::future::BoxFuture;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr, sync::Arc};

/// The caller of an operation. Grants belong to the key; the name is for display and logs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Caller {
    /// The key whose grants are checked.
    pub key: PublicKey,
    /// The caller's name on this node.
    pub name: String,
    /// The key of the device that calls for `key`, unless that is the first one.
    pub device: Option<PublicKey>,
}

impl Caller {
    /// A caller that signs with `key` itself.
    pub fn new(key: PublicKey, name: impl Into<String>) -> Self {
        Self { key, name: name.into(), device: None }
    }

    /// The key that signs for this caller.
    pub fn signer(&self) -> PublicKey {
        self.device.unwrap_or(self.key)
    }
}

/// How fresh a read is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Freshness {
    /// Sees every write that was acknowledged before the read began.
    #[default]
    Linearizable,
    /// Reads what this node has applied so far.
    Local,
    /// Waits until this node has applied the entry of this index.
    AtLeast(u64),
}

impl fmt::Display for Freshness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Linearizable => f.write_str("linearizable"),
            Self::Local => f.write_str("local"),
            Self::AtLeast(index) => write!(f, "at-least={index}"),
        }
    }
}

impl FromStr for Freshness {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let index = text.strip_prefix("at-least=").and_then(|index| index.parse().ok());
        match (text, index) {
            ("linearizable", _) => Ok(Self::Linearizable),
            ("local", _) => Ok(Self::Local),
            (_, Some(index)) => Ok(Self::AtLeast(index)),
            (_, None) => Err(Error::invalid(format!(
                "freshness {text:?}: unknown; use linearizable, local or at-least=INDEX"
            ))),
        }
    }
}

/// An operation's interface to the realm: checks grants and submits instructions.
pub trait Authority: Send + Sync {
    /// Checks that `caller` holds a grant for `need`.
    ///
    /// # Errors
    /// `denied`, with the missing grant and the command to add it.
    fn allow(&self, caller: &Caller, need: &RequiredGrant) -> Result<()>;

    /// Checks that the token of `caller` has not ended.
    ///
    /// # Errors
    /// `denied`.
    fn check_caller(&self, _caller: &Caller) -> Result<()> {
        Ok(())
    }

    /// Returns whether `caller` is the machine's own, `local`, which can read the node's key anyway.
    fn is_local(&self, _caller: &Caller) -> bool {
        false
    }

    /// Returns whether `caller` is exempt from `need` because it can read the node's disk anyway.
    fn exempts(&self, _caller: &Caller, _need: &RequiredGrant) -> bool {
        false
    }

    /// Waits until the grants that `allow` checks are as fresh as `read`. Returns immediately if they are always
    /// current.
    ///
    /// # Errors
    /// `unavailable` if that freshness cannot be reached.
    fn reach(&self, _read: Freshness) -> BoxFuture<'_, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Submits `instructions` on behalf of `caller`. Returns one outcome each, in order.
    fn submit<'a>(
        &'a self,
        caller: &'a Caller,
        instructions: Vec<v1::Instruction>,
    ) -> BoxFuture<'a, Result<Vec<v1::Outcome>>>;
}

/// The context in which an operation runs.
#[derive(Clone)]
pub struct Context {
    /// The authenticated caller.
    pub caller: Caller,
    /// The required freshness of reads.
    pub read: Freshness,
    /// Checks grants and submits instructions.
    pub authority: Arc<dyn Authority>,
}

impl Context {
    /// Checks that the caller holds a grant for `need`. A lagging node catches up to the requested freshness before
    /// denying access.
    pub async fn allow(&self, need: &RequiredGrant) -> Result<()> {
        match self.allow_now(need) {
            Err(error) if error.kind == Kind::Denied && self.read != Freshness::Local => {
                self.authority.reach(self.read).await?;
                self.allow_now(need)
            }
            allowed => allowed,
        }
    }

    /// Like [`Self::allow`], but goes by the grants that this node has now.
    pub fn allow_now(&self, need: &RequiredGrant) -> Result<()> {
        self.authority.allow(&self.caller, need)
    }

    /// Whether [`Self::allow_now`] succeeds.
    pub fn may(&self, need: &RequiredGrant) -> bool {
        self.allow_now(need).is_ok()
    }

    /// Submits `steps` as the caller, one entry each, stopping at the first failure.
    pub async fn submit_each(&self, steps: Vec<v1::Instruction>) -> Result<()> {
        for step in steps {
            let outcomes = self.authority.submit(&self.caller, vec![step]).await?;
            outcomes.into_iter().try_for_each(|outcome| outcome.into_output().map(drop))?;
        }
        Ok(())
    }
}
