//! Atomic writes to plain keys, signed by the node, by the caller's key, or by the client itself.

use crate::NodeContext;
use althing_operations::{Context, text::encode_base64};
use althing_protocol::{Error, Result, decode, sys, v1};
use althing_realm::{Freshness, Realm, View, blocking, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Returns whether a path is known to have the given revision. Blocks.
pub type RevisionCheck = fn(&View, &str, u64) -> Result<bool>;

/// Writes that happen together or not at all.
#[derive(Clone, Default)]
#[must_use = "nothing changes until the transaction is committed"]
pub struct Transaction {
    /// Required revisions. A second condition on a key does not replace the first.
    pub expected: BTreeSet<(String, u64)>,
    /// New values by key. `None` deletes the key.
    pub writes: BTreeMap<String, Option<Vec<u8>>>,
}

impl Transaction {
    /// Requires `path` to have `revision`, if one is given. An absent key has revision 0.
    pub fn expect(mut self, path: &str, revision: Option<u64>) -> Self {
        self.expected.extend(revision.map(|revision| (path.to_owned(), revision)));
        self
    }

    /// Adds a write of `value` at `path`.
    pub fn put(mut self, path: &str, value: Vec<u8>) -> Self {
        self.writes.insert(path.to_owned(), Some(value));
        self
    }

    /// Adds the deletion of `path`.
    pub fn delete(mut self, path: &str) -> Self {
        self.writes.insert(path.to_owned(), None);
        self
    }

    /// Converts the transaction to its protocol message.
    pub fn message(&self) -> v1::Txn {
        let conditions = self.expected.iter().map(|(key, revision)| v1::Condition {
            key: key.clone().into(),
            comparison: v1::condition::Comparison::Equal.into(),
            target: Some(v1::condition::Target::Modify(*revision)),
        });
        let op = |(key, value): (String, _)| match value {
            Some(value) => v1::Op::put(key, value),
            None => v1::Op::delete(key),
        };
        let success = self.writes.clone().into_iter().map(op).collect();
        v1::Txn { conditions: conditions.collect(), success, failure: Vec::new() }
    }

    /// Encodes the change as input for `action:kv.txn.v1`.
    pub fn input(&self) -> Value {
        let conditions =
            self.expected.iter().map(|(key, revision)| json!({ "key": key, "modify": revision }));
        let success = self.writes.iter().map(|(key, value)| match value {
            Some(value) => json!({ "put": { "key": key, "value_base64": encode_base64(value) } }),
            None => json!({ "delete": { "key": key } }),
        });
        json!({ "conditions": conditions.collect::<Value>(), "success": success.collect::<Value>() })
    }

    /// Returns the index of the log entry that applied the transaction.
    ///
    /// # Errors
    /// `conflict` if a condition failed. The message lists the paths that fail `check`.
    pub async fn entry(
        &self,
        realm: &Realm,
        mut outcomes: Vec<v1::Outcome>,
        check: RevisionCheck,
    ) -> Result<u64> {
        let outcome = outcomes.pop().unwrap_or_default();
        let index = outcome.index;
        if decode::<v1::TxnResult>("output of sys/txn", &outcome.into_output()?)?.succeeded {
            return Ok(index);
        }
        // The outcome does not say which condition failed, and the state may no longer show it.
        let mut paths = self.changed_paths(realm, index, check).await.unwrap_or_default();
        if paths.is_empty() {
            paths.extend(self.expected.iter().map(|(path, _)| path.clone()));
        }
        Err(Error::conflict(format!(
            "{}: does not have the expected revision; check it and try again",
            paths.join(" or ")
        )))
    }

    async fn changed_paths(
        &self,
        realm: &Realm,
        index: u64,
        check: RevisionCheck,
    ) -> Result<Vec<String>> {
        let view = realm.view(Freshness::AtLeast(index)).await?;
        let expected = self.expected.clone();
        let compare = move || {
            let mut paths = Vec::new();
            for (path, revision) in expected {
                if !check(&view, &path, revision)? {
                    paths.push(path);
                }
            }
            Ok(paths)
        };
        blocking(compare).await
    }

    /// Commits the transaction as the caller, or returns it to a client that signs with its own key. An empty
    /// transaction writes no log entry.
    pub async fn conclude(
        self,
        realm: &Realm,
        context: &Context,
        client_signs: bool,
    ) -> Result<Concluded> {
        if self.writes.is_empty() {
            return Ok(Concluded::default());
        }
        if client_signs {
            let ticket = Unsigned::NOTHING_HELD.into();
            let unsigned = Unsigned { txn: self.input(), action: None, ticket };
            return Ok(Concluded { index: None, unsigned: Some(unsigned) });
        }
        let instructions = vec![sys::txn(&self.message())];
        let outcomes = context.authority.submit(&context.caller, instructions).await?;
        let check: RevisionCheck = |view, path, revision| Ok(kv::revision(view, path)? == revision);
        Ok(Concluded { index: Some(self.entry(realm, outcomes, check).await?), unsigned: None })
    }
}

impl NodeContext {
    /// Commits a transaction signed by this node, which may write below [`NODES`](crate::access::NODES).
    pub async fn commit(&self, transaction: Transaction) -> Result<()> {
        transaction.conclude(&self.realm, &self.as_caller(Freshness::Local), false).await.map(drop)
    }
}

/// The result of a change. One field is present, or none if there was nothing to change.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Concluded {
    /// Index of the entry that made the change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
    /// The transaction to sign, if the input set `sign`. Nothing has been written yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsigned: Option<Unsigned>,
}

/// A change that is waiting for the client's signature.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Unsigned {
    /// The input for `action:kv.txn.v1`.
    pub txn: Value,
    /// The action to submit `txn` to, if not the default: `action:capsule.write.v1` for paths in a mount like `/zfs`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub action: Option<String>,
    /// The ticket to pass to `action:capsule.confirm.v1` on the same node, after submitting the transaction.
    pub ticket: String,
}

impl Unsigned {
    /// The ticket of a transaction that refers to no chunks. Confirming it always succeeds.
    pub const NOTHING_HELD: &str = "none";
}
