//! The report that a node saves when it differs from a signed checkpoint.

use crate::{Realm, blocking, disk::write_whole, fingerprint::Difference};
use althing_protocol::{CheckpointValues, Error, PublicKey, Result, if_exists};
use althing_state::Fingerprint;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
    sync::Arc,
};

/// Maximum report size in bytes. The explanation is omitted if it does not fit.
const EVIDENCE_BYTES_MAX: usize = 4 << 20;

/// A report that this node's values differ from the checkpoint that the voters signed. The report
/// stays in the realm's directory until the node is repaired.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Divergence {
    /// Index of the checkpoint.
    pub checkpoint: u64,
    /// The values that this node computed.
    pub own: ValuesShown,
    /// The values in the checkpoint.
    pub vouched: ValuesShown,
    /// Keys of the voters that signed the checkpoint.
    pub signers: Vec<String>,
    /// The first diverging entry. Absent until compared with another node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub begins: Option<Beginning>,
    /// A node that matches the checkpoint and had the same result for every entry. If present, the state was changed by
    /// something other than the log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agrees_with: Option<String>,
}

/// The hashes in a checkpoint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ValuesShown {
    /// Entry chain hash.
    pub entry_chain: String,
    /// Result chain hash.
    pub result_chain: String,
    /// Hash of the state.
    pub state_hash: String,
}

/// The first entry that differs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Beginning {
    /// The entry's index.
    pub index: u64,
    /// Whether both nodes are known to agree right before this entry.
    pub is_first: bool,
    /// The node used for the comparison.
    pub peer: String,
    /// This node's chains after the entry.
    pub own: ChainsShown,
    /// The other node's chains after the entry.
    pub theirs: ChainsShown,
    /// Trace from re-executing the entry on this node. Absent if that was not possible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<serde_json::Value>,
}

/// The chain hashes after an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChainsShown {
    /// Entry chain hash.
    pub entry_chain: String,
    /// Result chain hash.
    pub result_chain: String,
}

impl Divergence {
    /// Creates a report for a checkpoint signed by `signers`.
    pub(crate) fn new(
        own: &CheckpointValues,
        vouched: &CheckpointValues,
        signers: &BTreeSet<PublicKey>,
    ) -> Self {
        Self {
            checkpoint: vouched.index,
            own: own.into(),
            vouched: vouched.into(),
            signers: signers.iter().map(PublicKey::to_string).collect(),
            begins: None,
            agrees_with: None,
        }
    }

    /// Records that every entry up to the checkpoint had the same result on `peer`.
    #[must_use]
    pub(crate) fn agreeing(self, peer: impl Into<String>) -> Self {
        Self { agrees_with: Some(peer.into()), ..self }
    }

    /// Records the first entry that differs from `peer`.
    #[must_use]
    pub(crate) fn beginning(
        self,
        difference: &Difference,
        peer: impl Into<String>,
        explanation: Option<serde_json::Value>,
    ) -> Self {
        let begins = Beginning {
            index: difference.index,
            is_first: difference.is_first,
            peer: peer.into(),
            own: (&difference.own).into(),
            theirs: (&difference.theirs).into(),
            explanation,
        };
        Self { begins: Some(begins), ..self }
    }

    /// Formats the message explaining why the realm halted on this node.
    pub fn reason(&self, dir: &Path) -> String {
        let Self { checkpoint, own, vouched, begins, agrees_with, .. } = self;
        let parts = [
            ("chain of entries", own.entry_chain == vouched.entry_chain),
            ("chain of results", own.result_chain == vouched.result_chain),
            ("state", own.state_hash == vouched.state_hash),
        ];
        let parts: Vec<_> = parts.iter().filter(|(_, same)| !same).map(|(what, _)| *what).collect();
        let begins = match (begins, agrees_with) {
            (Some(begins), _) if begins.is_first => format!(", first at entry {}", begins.index),
            (Some(begins), _) => format!(", at entry {} or before", begins.index),
            (None, Some(peer)) => format!(
                ", though every entry had the same result as on {peer}: something else changed the \
                 state, such as a disk or a snapshot"
            ),
            (None, None) => String::new(),
        };
        format!(
            "diverged: at entry {checkpoint} this node's {} differs from the checkpoint that the \
             voters signed{begins}; the report is in {}; copy the realm's directory as evidence, \
             then run `althing repair`",
            parts.join(", "),
            Self::path(dir).display()
        )
    }

    pub(crate) fn path(dir: &Path) -> PathBuf {
        dir.join("divergence.json")
    }

    /// Reads the report in the realm directory `dir`, if there is one.
    pub fn read(dir: &Path) -> Result<Option<Self>> {
        let path = Self::path(dir);
        let Some(file) = if_exists(File::open(&path)).map_err(at(&path))? else { return Ok(None) };
        let mut bytes = Vec::new();
        file.take(EVIDENCE_BYTES_MAX as u64).read_to_end(&mut bytes).map_err(at(&path))?;
        let kept = serde_json::from_slice(&bytes);
        kept.map(Some).map_err(|error| at(&path)(error.into()))
    }

    /// Saves the report durably in the realm directory `dir`, replacing any earlier one.
    pub fn keep(mut self, dir: &Path) -> Result<()> {
        let path = Self::path(dir);
        let mut bytes = self.encode(&path)?;
        if bytes.len() > EVIDENCE_BYTES_MAX {
            if let Some(begins) = &mut self.begins {
                begins.explanation = None;
            }
            bytes = self.encode(&path)?;
        }
        write_whole(&path, &bytes)
    }

    /// Removes the report from the realm directory `dir`, after a repair.
    ///
    /// # Errors
    /// Fails if the file cannot be removed.
    pub fn forget(dir: &Path) -> Result<()> {
        let path = Self::path(dir);
        if_exists(fs::remove_file(&path)).map(drop).map_err(at(&path))
    }

    fn encode(&self, path: &Path) -> Result<Vec<u8>> {
        serde_json::to_vec_pretty(self).map_err(|error| at(path)(error.into()))
    }
}

impl Realm {
    /// The report on this node's divergence, if there is one.
    pub fn divergence(&self) -> Result<Option<Divergence>> {
        Divergence::read(&self.core.options.dir)
    }

    /// Returns whether the realm halted because this node diverged from a signed checkpoint. The node still serves
    /// requests about the divergence.
    pub fn has_diverged(&self) -> bool {
        self.core.cluster.diverged.borrow().is_some()
    }

    /// Adds the first entry that differs from `peer` to the saved report. Explains that entry, if the state before it
    /// can still be rebuilt.
    ///
    /// # Errors
    /// When there is no divergence, or the report cannot be saved.
    pub(crate) async fn keep_difference(
        self: Arc<Self>,
        difference: &Difference,
        peer: impl Into<String> + Send,
    ) -> Result<Divergence> {
        let found = self.divergence()?.ok_or_else(|| {
            Error::conflict(
                "this node has not diverged from any checkpoint; there is no report to update",
            )
        })?;
        let dir = self.core.options.dir.clone();
        let explanation = match self.core.options.explanation_json {
            Some(show) => match self.explain(difference.index, None, show).await {
                Ok(json) => Some(json),
                Err(error) => Some(serde_json::json!({ "unavailable": error.to_string() })),
            },
            None => None,
        };
        let found = found.beginning(difference, peer, explanation);
        let kept = found.clone();
        blocking(move || kept.keep(&dir)).await?;
        Ok(found)
    }
}

impl From<&CheckpointValues> for ValuesShown {
    fn from(values: &CheckpointValues) -> Self {
        Self {
            entry_chain: values.entry_chain.to_string(),
            result_chain: values.result_chain.to_string(),
            state_hash: values.state_hash.to_string(),
        }
    }
}

impl From<&Fingerprint> for ChainsShown {
    fn from(fingerprint: &Fingerprint) -> Self {
        Self {
            entry_chain: fingerprint.entry_chain.to_string(),
            result_chain: fingerprint.result_chain.to_string(),
        }
    }
}

fn at(path: &Path) -> impl FnOnce(io::Error) -> Error {
    move |error| Error::unavailable(format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;
    use althing_protocol::{Hash, Kind};

    fn found() -> Divergence {
        let values = |state: u8| CheckpointValues {
            index: 32_768,
            entry_chain: Hash([1; 32]),
            result_chain: Hash([2; 32]),
            state_hash: Hash([state; 32]),
        };
        Divergence::new(&values(3), &values(4), &BTreeSet::from([PublicKey([5; 32])]))
    }

    fn difference() -> Difference {
        let chains =
            |n: u8| Fingerprint { entry_chain: Hash([1; 32]), result_chain: Hash([n; 32]) };
        Difference { index: 32_001, is_first: true, own: chains(6), theirs: chains(7) }
    }

    #[test]
    fn a_saved_report_can_be_read_until_it_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(Divergence::read(dir.path()).unwrap(), None);
        found().keep(dir.path()).unwrap();
        assert_eq!(Divergence::read(dir.path()).unwrap(), Some(found()));
        let explanation = serde_json::json!({ "index": 32_001 });
        let more = found().beginning(&difference(), "node 2", Some(explanation));
        more.clone().keep(dir.path()).unwrap();
        assert_eq!(Divergence::read(dir.path()).unwrap(), Some(more));
        for _ in 0..2 {
            Divergence::forget(dir.path()).unwrap();
            assert_eq!(Divergence::read(dir.path()).unwrap(), None);
        }
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }

    #[test]
    fn oversized_explanation_is_omitted() {
        let dir = tempfile::tempdir().unwrap();
        let huge = serde_json::json!("x".repeat(EVIDENCE_BYTES_MAX));
        found().beginning(&difference(), "node 2", Some(huge)).keep(dir.path()).unwrap();
        let kept = Divergence::read(dir.path()).unwrap().unwrap();
        assert_eq!(kept, found().beginning(&difference(), "node 2", None));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_stopped_realm_still_explains_the_entry() {
        let dir = tempfile::tempdir().unwrap();
        let dir = dir.path().join("realm");
        let realm = testing::realm(&dir).await;
        testing::put(&realm, "a", 3).await;
        let index = realm.core.progress.applied();
        let own = realm.core.store.view().fingerprint(index).unwrap().unwrap();
        let theirs = Fingerprint { result_chain: Hash([7; 32]), ..own };
        let difference = Difference { index, is_first: true, own, theirs };
        let nothing = Arc::clone(&realm).keep_difference(&difference, "node 2").await;
        assert_eq!(nothing.unwrap_err().kind, Kind::Conflict);

        found().keep(&dir).unwrap();
        realm.core.stop.set(found().reason(&dir));
        let kept = Arc::clone(&realm).keep_difference(&difference, "node 2").await;
        assert_eq!(realm.divergence().unwrap(), Some(kept.unwrap()));
        let begins = realm.divergence().unwrap().unwrap().begins.unwrap();
        assert_eq!((begins.index, begins.own), (index, (&own).into()));
        let explanation = begins.explanation.unwrap().to_string();
        assert!(explanation.contains("/a/2"), "{explanation}");

        let unknown = Difference { index: index + 1, ..difference };
        let kept = Arc::clone(&realm).keep_difference(&unknown, "node 2").await.unwrap();
        let explanation = kept.begins.unwrap().explanation.unwrap().to_string();
        assert!(explanation.contains("unavailable"), "{explanation}");
        realm.shutdown().await.unwrap();
    }

    #[test]
    fn halt_message_includes_the_differing_hash_and_entry() {
        let dir = Path::new("/realm");
        let reason = found().reason(dir);
        assert!(reason.contains("at entry 32768 this node's state differs"), "{reason}");
        assert!(reason.contains("/realm/divergence.json"), "{reason}");
        assert!(reason.contains("`althing repair`"), "{reason}");
        let reason = found().beginning(&difference(), "node 2", None).reason(dir);
        assert!(reason.contains("the voters signed, first at entry 32001;"), "{reason}");
        let reason = found().agreeing("member 2").reason(dir);
        assert!(reason.contains("every entry had the same result as on member 2"), "{reason}");
    }
}
