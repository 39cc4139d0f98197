//! The values that each step of an upgrade has replaced.

use crate::{
    Fault,
    grants::{Read, decode_stored},
    tables,
};
use althing_protocol::{Error, limits};
use althing_state::{Change, Key, Scope};
use prost::Message;

/// program ‖ 0 ‖ step (8 bytes, big-endian) ‖ piece (1 byte) -> a piece of the encoded [`Step`].
const UNDO: &str = "upgrade.undo";
/// One turn takes no further step beyond these.
const TAKEN_BYTES_MAX: usize = 256 << 10;
const TAKEN_STEPS_MAX: u64 = 256;

#[derive(Message)]
struct Step {
    #[prost(message, repeated, tag = "1")]
    replaced: Vec<Replaced>,
}

#[derive(Message)]
struct Replaced {
    /// Whether the key is of the tables, and not of `db`.
    #[prost(bool, tag = "1")]
    is_of_tables: bool,
    #[prost(bytes = "vec", tag = "2")]
    key: Vec<u8>,
    #[prost(bytes = "vec", optional, tag = "3")]
    value: Option<Vec<u8>>,
}

fn prefix(program: &str, step: u64) -> Vec<u8> {
    [program.as_bytes(), &[0], &step.to_be_bytes()].concat()
}

pub(super) fn note(
    scope: &mut Scope,
    program: &str,
    step: u64,
    changes: Vec<Change>,
) -> Result<(), Fault> {
    let of_tables = tables::keyspace(program);
    let mut replaced = Vec::new();
    for Change { key, old, .. } in changes.into_iter().filter(|change| change.old != change.new) {
        let is_of_tables = key.keyspace() == of_tables;
        // Other rows are shared with other programs, which go on meanwhile.
        if !is_of_tables && key.keyspace() != program {
            return Err(Error::invalid(
                "migrate: a step that asks for another may change only keys and tables; schedule work, and \
                 hold or release files, in the last step",
            )
            .into());
        }
        replaced.push(Replaced {
            is_of_tables,
            key: key.key().to_vec(),
            value: old.map(|old| old.to_vec()),
        });
    }
    let bytes = Step { replaced }.encode_to_vec();
    if bytes.len() > limits::UPGRADE_STEP_BYTES_MAX {
        return Err(Error::exhausted(format!(
            "migrate: one step replaces {} bytes, the limit is {}; do less in each",
            bytes.len(),
            limits::UPGRADE_STEP_BYTES_MAX
        ))
        .into());
    }
    for (number, piece) in (0..).zip(bytes.chunks(limits::VALUE_BYTES_MAX)) {
        scope.put(Key::new(UNDO, &[prefix(program, step), vec![number]].concat()), piece)?;
    }
    Ok(())
}

/// Deletes the notes of the last few of `steps`, and with `undoes` puts their values back. Returns the steps that are left.
pub(super) fn take_some(
    scope: &mut Scope,
    program: &str,
    steps: u64,
    undoes: bool,
) -> Result<u64, Fault> {
    let of_tables = tables::keyspace(program);
    let (mut left, mut taken_bytes) = (steps, 0);
    while left > steps.saturating_sub(TAKEN_STEPS_MAX) && taken_bytes < TAKEN_BYTES_MAX {
        let mut bytes = Vec::new();
        for (key, piece) in scope.pairs(UNDO, &prefix(program, left), usize::MAX)? {
            bytes.extend_from_slice(&piece);
            scope.delete(Key::new(UNDO, &key))?;
        }
        (left, taken_bytes) = (left - 1, taken_bytes + bytes.len());
        if !undoes {
            continue;
        }
        for Replaced { is_of_tables, key, value } in decode_stored::<Step>("step", &bytes)?.replaced
        {
            let key = Key::new(if is_of_tables { &of_tables } else { program }, &key);
            match value {
                Some(value) => scope.put(key, value)?,
                None => scope.delete(key)?,
            }
        }
    }
    Ok(left)
}
