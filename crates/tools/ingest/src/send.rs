//! Sends changes to the realm: first to tagger, then to `sys`.
//!
//! A record in `sys` marks the file as done, so it is written last, and the next run picks up interrupted work. Batches
//! are independent, so many are sent concurrently.

use super::walk::{File, FileKind, Record};
use althing_client::{Client, SubmitStream};
use althing_operations::{
    Freshness,
    api::INSTRUCTION_SUBMIT,
    sys::{Instruction, SubmitInput},
    text::{decode_base64, encode_base64},
};
use althing_protocol::{Error, Result, sys, v1};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tokio::{sync::OnceCell, task::JoinSet};

/// The program that tags files.
pub const TAGGER: &str = "tagger";
/// Maximum number of changes per batch.
const BATCH_CHANGES_MAX: usize = 128;
/// Bytes of keys and values per batch. Fits easily in a message, even with base64 and tagger's copy.
const BATCH_BYTES_MAX: usize = 256 << 10;
/// Maximum number of concurrent batches.
const IN_FLIGHT_MAX: usize = 16;

/// Changes that are submitted together.
#[derive(Debug, Default)]
pub(crate) struct Batch {
    files: Vec<File>,
    deleted: Vec<String>,
    instructions: Vec<v1::Instruction>,
    bytes: usize,
}

impl Batch {
    /// Adds a new or changed file.
    pub(crate) fn put(&mut self, record: Record) {
        self.bytes += record.key.len() + record.value.len();
        self.instructions.push(sys::put(record.key, record.value));
        self.files.push(record.file);
    }

    /// Adds a file for retagging, although `sys` already has it.
    pub(crate) fn tag(&mut self, record: Record) {
        self.bytes += record.key.len() + record.value.len();
        self.files.push(record.file);
    }

    /// Adds the key of a deleted file. `path` identifies it to tagger.
    pub(crate) fn delete(&mut self, key: Vec<u8>, path: String) {
        self.bytes += key.len();
        self.instructions.push(sys::delete(key));
        self.deleted.push(path);
    }

    /// The number of changes.
    pub(crate) fn len(&self) -> usize {
        self.files.len() + self.deleted.len()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.len() >= BATCH_CHANGES_MAX || self.bytes >= BATCH_BYTES_MAX
    }

    /// Builds the tagger instruction for this batch.
    fn tagging(&self) -> Result<v1::Instruction> {
        let upserts = self.files.iter().map(|File { path, size, modified_us, kind, .. }| {
            // Tagger does not support times before the epoch.
            let modified_us = u64::try_from(*modified_us).unwrap_or(0);
            Tagged { path, size: *size, modified_us, kind: *kind }
        });
        let files = Files { upserts: upserts.collect(), removes: &self.deleted };
        let args = serde_json::to_vec(&files)
            .map_err(|e| Error::internal(format!("args of tagger: {e}")))?;
        Ok(v1::Instruction::new(TAGGER, "files", args))
    }
}

/// Args of tagger's method `files`.
#[derive(Serialize)]
struct Files<'a> {
    upserts: Vec<Tagged<'a>>,
    removes: &'a [String],
}

/// A file in tagger's input format.
#[derive(Serialize)]
struct Tagged<'a> {
    path: &'a str,
    size: u64,
    modified_us: u64,
    kind: FileKind,
}

/// Paths that tagger skipped because they are too long for its keys.
pub(crate) type Untagged = Vec<String>;

/// Submits batches.
pub(crate) struct Sender {
    shared: Arc<Shared>,
    under_way: JoinSet<Result<Untagged>>,
}

struct Shared {
    client: Arc<Client>,
    /// The stream for locally signed batches, opened on first use.
    stream: OnceCell<SubmitStream>,
    tags: bool,
}

impl Sender {
    /// With `tags`, batches also go to tagger.
    pub(crate) fn new(client: Arc<Client>, tags: bool) -> Self {
        let shared = Shared { client, stream: OnceCell::new(), tags };
        Self { shared: Arc::new(shared), under_way: JoinSet::new() }
    }

    /// Waits for a free slot and sends a batch. Returns the untagged paths of batches that finished meanwhile.
    pub(crate) async fn send(&mut self, batch: Batch) -> Result<Untagged> {
        let untagged = self.wait_until(IN_FLIGHT_MAX - 1).await?;
        if batch.len() > 0 {
            let shared = Arc::clone(&self.shared);
            self.under_way.spawn(async move { shared.send(batch).await });
        }
        Ok(untagged)
    }

    /// Abandons the batches in flight. Some may already have been applied.
    pub(crate) fn forget(&mut self) {
        self.under_way = JoinSet::new();
    }

    /// Waits until at most `left` batches are in flight.
    pub(crate) async fn wait_until(&mut self, left: usize) -> Result<Untagged> {
        let mut untagged = Vec::new();
        while self.under_way.len() > left
            && let Some(ended) = self.under_way.join_next().await
        {
            untagged.extend(ended.map_err(|e| Error::internal(format!("a batch of files: {e}")))??);
        }
        Ok(untagged)
    }

    /// Runs tagger's incremental retag for files whose rules changed. It has already seen them all, so this only
    /// updates its bookkeeping.
    pub(crate) async fn settle_rules(&self) -> Result<()> {
        let mut before = u64::MAX;
        loop {
            let step = v1::Instruction::new(TAGGER, "retag", b"{}".to_vec());
            let Reply { remaining, .. } = self.shared.ask_tagger(step).await?;
            // Stop if tagger makes no progress.
            if remaining == 0 || remaining >= before {
                return Ok(());
            }
            before = remaining;
        }
    }
}

impl Shared {
    async fn send(&self, batch: Batch) -> Result<Untagged> {
        let mut untagged = Vec::new();
        if self.tags {
            untagged = self.ask_tagger(batch.tagging()?).await?.skipped;
        }
        if !batch.instructions.is_empty() {
            self.submit(batch.instructions).await?;
        }
        Ok(untagged)
    }

    async fn ask_tagger(&self, call: v1::Instruction) -> Result<Reply> {
        let output = self.submit(vec![call]).await?.concat();
        // A third-party tagger may reply in another format.
        Ok(serde_json::from_slice(&output).unwrap_or_default())
    }

    /// Submits instructions that must all succeed, and returns their outputs.
    async fn submit(&self, instructions: Vec<v1::Instruction>) -> Result<Vec<Vec<u8>>> {
        if self.client.author().is_none() {
            // The node signs for the caller.
            let input =
                SubmitInput { instructions: instructions.iter().map(instruction).collect() };
            let output = self.client.send(INSTRUCTION_SUBMIT, &input, Freshness::default()).await?;
            let outcomes = output.outcomes.iter();
            return outcomes.map(|given| decode_base64("output", &given.output_base64)).collect();
        }
        let stream = self.stream.get_or_try_init(|| self.client.submit_stream()).await?;
        let outcomes = stream.send(instructions).await?.await?;
        outcomes.into_iter().map(v1::Outcome::into_output).collect()
    }
}

/// The parts of tagger's replies that an ingest reads.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Reply {
    /// The paths that `files` skipped.
    skipped: Untagged,
    /// The number of files that `retag` has yet to process.
    remaining: u64,
}

fn instruction(v1::Instruction { program_id, method, args, .. }: &v1::Instruction) -> Instruction {
    Instruction {
        program: program_id.clone(),
        method: method.clone(),
        args_base64: encode_base64(args),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::{SYS, limits};
    use serde_json::{Value, json};

    fn record(path: &str) -> Record {
        let file =
            File { path: path.into(), kind: FileKind::File, size: 1, modified_us: 2, mode: 0o644 };
        Record { key: format!("/files{path}"), value: serde_json::to_vec(&file).unwrap(), file }
    }

    #[test]
    fn the_largest_batch_fits_into_an_instruction_and_an_envelope() {
        let mut batch = Batch::default();
        let longest = format!("/{}", "\"".repeat(limits::KEY_BYTES_MAX - 7));
        while !batch.is_full() {
            batch.put(record(&longest));
        }
        assert!(batch.tagging().unwrap().args.len() < limits::INSTRUCTION_BYTES_MAX);
        let puts: usize = batch.instructions.iter().map(|put| put.args.len() + 64).sum();
        assert!(puts * 4 / 3 < limits::ENVELOPE_BYTES_MAX);
        assert!(batch.instructions.len() <= limits::BATCH_PAYLOADS_MAX);
    }

    #[test]
    fn retagging_sends_a_file_to_tagger_but_not_to_sys() {
        let mut batch = Batch::default();
        batch.tag(record("/a"));
        batch.delete(b"/files/b".to_vec(), "/b".into());
        assert_eq!(batch.len(), 2);
        assert_eq!(batch.instructions, [sys::delete("/files/b")]);
        let args: Value = serde_json::from_slice(&batch.tagging().unwrap().args).unwrap();
        assert_eq!(args["upserts"][0]["path"], "/a");
        assert_eq!(args["removes"], json!(["/b"]));
        assert_eq!(instruction(&batch.instructions[0]).program, SYS);
    }
}
