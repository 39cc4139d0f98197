//! A realm that was restored or recovered stays closed until an owner has seen who would get in.

use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

/// Why a realm is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ClosedBy {
    /// It went back to an earlier state. An owner opens it.
    Restore,
    /// It is a copy for practice, and never opens.
    Drill,
}

/// Whether this node's realm is closed. While it is, only the machine's own commands get in, and nothing goes out.
#[derive(Clone, Debug, Default)]
pub struct Closure {
    /// `None` if the realm was open at the start.
    by: Option<ClosedBy>,
    opened: CancellationToken,
}

impl Closure {
    /// A realm that is closed if there is a reason.
    pub fn new(by: Option<ClosedBy>) -> Self {
        Self { by, opened: CancellationToken::new() }
    }

    /// Why the realm is closed now, if it is.
    pub fn closed_by(&self) -> Option<ClosedBy> {
        self.by.filter(|_| !self.opened.is_cancelled())
    }

    /// # Errors
    /// `conflict` while the realm is closed.
    pub fn check_is_open(&self) -> Result<()> {
        match self.closed_by() {
            None => Ok(()),
            Some(ClosedBy::Restore) => Err(Error::conflict(
                "realm: is closed since it was restored; an owner opens it with `althing open` on its machine",
            )),
            Some(ClosedBy::Drill) => Err(Error::conflict(
                "realm: is a drill, which lets nobody in and contacts nothing; use the real one",
            )),
        }
    }

    /// Lets callers in, and starts the work that has waited.
    pub fn open(&self) {
        self.opened.cancel();
    }

    pub(crate) async fn until_open(&self) {
        if self.by.is_some() {
            self.opened.cancelled().await;
        }
    }
}
