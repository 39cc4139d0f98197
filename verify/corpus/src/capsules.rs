//! Capsule support for scenarios, including the leader's attestation of the capsules that a call declares.

use crate::{contents::Chunks, scenario::Bytes};
use althing_protocol::{Hash, capsules, sys, v1};
use anyhow::{Context, Result};
use serde::Deserialize;
use std::collections::BTreeMap;

/// A capsule instruction.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Capsules {
    /// Writes a record with `sys/put`.
    Put(Content),
    /// Writes a record with `sys/capsules.write`, which also works under mounts.
    Write(Content),
    /// Calls a contract's `run` method. `#PATH` expands to the id of the capsule last put at PATH.
    Call {
        program: String,
        args: String,
        #[serde(default)]
        names: Vec<String>,
    },
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Content {
    path: String,
    chunks: Vec<Bytes>,
    /// The path to seal the record for. A different path simulates a forgery.
    sealed_for: Option<String>,
}

/// Tracks capsules while a scenario is parsed.
#[derive(Default)]
pub(crate) struct Known {
    pub(crate) chunks: Chunks,
    /// The id of the last capsule with a valid seal at each path.
    ids: BTreeMap<String, Hash>,
    /// `ids` as of the previous entry, because the leader prepares an entry before any of its instructions run.
    ids_before: BTreeMap<String, Hash>,
    prepared: Option<v1::Prepared>,
}

impl Known {
    pub(crate) fn instruction(&mut self, method: &Capsules) -> Result<v1::Instruction> {
        Ok(match method {
            Capsules::Put(content) => sys::put(content.path.as_bytes(), self.record(content)?),
            Capsules::Write(content) => {
                let put =
                    v1::Put { key: content.path.clone().into(), value: self.record(content)? };
                let success = vec![v1::Op { op: Some(v1::op::Op::Put(put)) }];
                capsules::write(&v1::Txn { success, ..v1::Txn::default() })
            }
            Capsules::Call { program, args, names } => {
                let inner = v1::Instruction::new(program, "run", args.clone().into_bytes());
                capsules::call(inner, self.prepare(names)?)
            }
        })
    }

    /// Ends an entry, and returns its `prepared` field.
    pub(crate) fn end_entry(&mut self) -> Option<v1::Prepared> {
        self.ids_before.clone_from(&self.ids);
        self.prepared.take()
    }

    fn record(&mut self, content: &Content) -> Result<Vec<u8>> {
        let Content { path, chunks, sealed_for } = content;
        let pieces = chunks.iter().map(Bytes::get).collect::<Result<Vec<_>>>()?;
        let record = self.chunks.store(sealed_for.as_ref().unwrap_or(path), &[0; 32], pieces);
        if sealed_for.is_none() {
            self.ids.insert(path.clone(), capsules::id(path, &record));
        }
        Ok(record)
    }

    /// Attests to the capsules in `names`, and returns the names to use in the instruction.
    fn prepare(&mut self, names: &[String]) -> Result<Vec<String>> {
        let nothing = || v1::Prepared { capsules: Vec::new(), key: b"corpus".to_vec() };
        let prepared = self.prepared.get_or_insert_with(nothing);
        let name = |name: &String| {
            let id = self.ids_before.get(name.trim_start_matches('#'));
            prepared.capsules.extend(id.map(|id| id.0.to_vec()));
            match name.starts_with('#') {
                true => id.map(Hash::to_string).with_context(|| format!("{name}: no such capsule")),
                false => Ok(name.clone()),
            }
        };
        names.iter().map(name).collect()
    }
}
