//! Chooses the member that runs a model.

use crate::{
    Program,
    elsewhere::{Others, encode},
    model::Model,
};
use althing_capsules::Capsules;
use althing_protocol::{Error, Result};
use bytes::Bytes;
use std::{sync::Arc, time::Duration};

/// Everything a node needs to run models.
pub struct Runner {
    /// The capsule store that holds the models.
    pub capsules: Arc<Capsules>,
    /// The setting `ai.run_models`.
    pub runs_models: bool,
    /// The worker executable.
    pub program: Program,
    /// Idle timeout after which a worker is stopped to free its memory.
    pub idle: Duration,
}

impl Runner {
    /// Returns this node's id if it can run models, or else another member's. `model` is used in error messages.
    ///
    /// # Errors
    /// Returns `conflict` if this node should run models but lacks the executable, or any error from [`Others::find`].
    pub async fn choose(&self, others: &Others, model: &str) -> Result<u64> {
        let realm = self.capsules.realm();
        let mut lack = None;
        if self.runs_models {
            match self.program.find().await {
                Ok(_) => return Ok(realm.me()),
                Err(fault) => lack = Some(self.program.refusal(&fault, model)),
            }
        }
        let found = others.find::<String>(realm, |_| true).await;
        found.map(|(member, _)| member).map_err(|error| lack.unwrap_or(error))
    }

    /// Returns whether models are enabled on this node and the executable exists, without starting it.
    pub async fn can_run(&self) -> bool {
        self.runs_models && self.program.exists().await
    }

    /// Builds the response to a peer that asks whether this node can run `model`.
    pub async fn offer(&self, model: &Model) -> Result<Bytes> {
        if self.runs_models {
            self.program.find().await.map_err(|fault| self.program.refusal(&fault, model.name))?;
        }
        encode(&self.runs_models.then_some(model.title))
    }

    /// Checks that this node accepts work from other members.
    pub fn check_offered(&self) -> Result<()> {
        let refusal = || Error::unavailable("the member no longer runs models; try again");
        self.runs_models.then_some(()).ok_or_else(refusal)
    }
}
