//! Leases: acquire, renew, release, and the writes that require a lease.

use super::{done, only_output};
use crate::{GrantTemplate, Operation, api};
use althing_protocol::{Error, Result, SYS, leases, v1};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

const TTL_US_DEFAULT: u64 = 30_000_000;

pub(super) fn actions() -> Vec<Operation> {
    let grant = || GrantTemplate::new(SYS, leases::HOLD).at("name");
    vec![
        Operation::action(
            api::LEASES_ACQUIRE,
            "Acquires a lease on a name. If the name is already held, fails with a conflict.",
            grant(),
            acquire,
            shown,
        )
        .example(json!({"name": "backup", "ttl_us": TTL_US_DEFAULT})),
        Operation::action(
            api::LEASES_RENEW,
            "Extends a lease. If the lease has expired, fails with a conflict.",
            grant(),
            |HeldInput { name, fence }| Ok(vec![leases::renew(&v1::LeaseHeld { name, fence })]),
            shown,
        )
        .example(json!({"name": "backup", "fence": 42})),
        Operation::action(
            api::LEASES_RELEASE,
            "Releases a lease and deletes the keys that are bound to it.",
            grant(),
            |HeldInput { name, fence }| Ok(vec![leases::release(&v1::LeaseHeld { name, fence })]),
            done,
        )
        .example(json!({"name": "backup", "fence": 42})),
    ]
}

/// The lease to acquire.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AcquireInput {
    /// The name.
    pub name: String,
    /// How long the lease lasts unless renewed, in microseconds: 1 s to 24 h. Default: 30 s.
    pub ttl_us: Option<u64>,
    /// A description of the process that holds the lease.
    #[serde(default)]
    pub note: String,
}

/// Identifies a lease held by the caller.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HeldInput {
    /// The name.
    pub name: String,
    /// The fence returned when the lease was acquired.
    pub fence: u64,
}

/// A named lease and its holder.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShownLease {
    /// The name.
    pub name: String,
    /// The holder's public key, in hexadecimal.
    pub holder: String,
    /// Index of the entry that granted the lease.
    pub fence: u64,
    /// How long the lease lasts unless renewed, in microseconds.
    pub ttl_us: u64,
    /// When the lease expires by the log's clock, in microseconds since the Unix epoch.
    pub ends_us: u64,
    /// The holder's description of itself.
    pub note: String,
}

impl From<v1::NamedLease> for ShownLease {
    fn from(v1::NamedLease { name, lease, note, .. }: v1::NamedLease) -> Self {
        let v1::Lease { holder, fence, ttl_us, ends_us } = lease.unwrap_or_default();
        Self { name, holder: HEXLOWER.encode(&holder), fence, ttl_us, ends_us, note }
    }
}

fn acquire(AcquireInput { name, ttl_us, note }: AcquireInput) -> Result<Vec<v1::Instruction>> {
    let ttl_us = ttl_us.unwrap_or(TTL_US_DEFAULT);
    leases::check_ttl(ttl_us)?;
    Ok(vec![leases::acquire(&v1::LeaseAcquire { name, ttl_us, note })])
}

fn shown(outcomes: &[v1::Outcome]) -> Result<ShownLease> {
    Ok(only_output::<v1::NamedLease>(outcomes)?.1.into())
}

/// The lease that a write requires.
pub(super) struct Required {
    name: String,
    fence: Option<u64>,
    bind: Option<bool>,
}

impl Required {
    /// Parses an input's lease fields. Returns `None` for a write without a lease.
    pub(super) fn of(
        lease: Option<String>,
        fence: Option<u64>,
        bind: Option<bool>,
    ) -> Result<Option<Self>> {
        if lease.is_none() && (fence.is_some() || bind == Some(true)) {
            return Err(Error::invalid("lease: missing; fence and bind need the name of a lease"));
        }
        Ok(lease.map(|name| Self { name, fence, bind }))
    }

    pub(super) fn txn(self, txn: v1::Txn) -> v1::Instruction {
        let Self { name, fence, bind } = self;
        leases::txn(&v1::LeaseTxn { name, fence, txn: Some(txn), bind: bind.unwrap_or(false) })
    }

    /// Builds a single-step transaction. By default, a put is bound to the lease.
    pub(super) fn step(mut self, op: v1::op::Op) -> v1::Instruction {
        self.bind.get_or_insert(matches!(op, v1::op::Op::Put(_)));
        self.txn(v1::Txn { success: vec![v1::Op { op: Some(op) }], ..v1::Txn::default() })
    }
}

/// Decodes the result of [`Required::step`]. Returns `None` for a plain put or delete, whose outputs do not use the
/// protobuf field number of `results`.
pub(super) fn step_result(outcomes: &[v1::Outcome]) -> Option<v1::op_result::Result> {
    only_output::<v1::TxnResult>(outcomes).ok()?.1.results.pop()?.result
}
