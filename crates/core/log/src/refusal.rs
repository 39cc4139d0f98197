//! Errors for log requests.

use althing_protocol::Error;

/// Why a proposal or a leader-only request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// This node is not the leader and did nothing. Retry on the leader, if one is known.
    #[error("{}", elsewhere(*.leader))]
    Elsewhere {
        /// The leader, as far as this node knows.
        leader: Option<u64>,
    },
    /// Any other failure. The proposal may still take effect.
    #[error(transparent)]
    Failed(#[from] Error),
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Elsewhere { leader } => {
                Self::unavailable(elsewhere(leader)).retry_after_ms(100)
            }
            Refusal::Failed(error) => error,
        }
    }
}

fn elsewhere(leader: Option<u64>) -> String {
    match leader {
        Some(node) => format!("node {node} is the leader, not this one; send the request there"),
        None => "there is no leader at the moment; try again".into(),
    }
}
