//! Computes the line count, word count and BLAKE3 hash of a capsule of any size.
//!
//! One call has fuel for only a few MiB, so `count` reads one step and saves a cursor in `db`. Repeat the instruction
//! until the reply says `done`:
//!
//! ```text
//! althing call wc count '{"path": "/books/moby.txt"}' --capsule /books/moby.txt
//! ```
//!
//! `wc` keeps a hold on the capsule until the count finishes. If the path is deleted or replaced meanwhile, pass the
//! `id` from the last reply to `--capsule` to continue with the old version.

mod hash;
mod text;

use althing_sdk::{Contract, Error, Reply, Result, capsules, contract, db, ensure, methods, reply};
use hash::{BLOCK_BYTES, Subtrees};
use serde::{Deserialize, Serialize};
use std::io::{self, Read, Seek, SeekFrom, Write};
use text::Tally;

/// Maximum bytes read per instruction. Reads are charged per chunk, so the fuel must also cover a 3 MiB chunk at each
/// end of the step.
pub const STEP_BYTES_MAX: u64 = 6 << 20;

methods! {
    /// Instructions.
    pub enum Call {
        /// Counts the next part of a capsule, which the instruction must declare. Repeat until `done`.
        Count {
            path: String,
            /// Sets a step smaller than 6 MiB. Rounded up to a multiple of 64 KiB.
            step_bytes: Option<u64>,
        },
        /// Writes a finished count to a new text capsule. Requires an instruction with capsule access.
        WriteReport { path: String },
        /// Deletes the count for a path and releases its capsules.
        Forget { path: String },
    }
}

methods! {
    /// Queries.
    pub enum Query {
        /// The count so far.
        Progress { path: String },
        /// Returns the report created by `write_report`.
        Report { path: String },
    }
}

/// The reply to `count` and `progress`.
#[derive(Serialize, Deserialize)]
struct Progress {
    /// Id of the capsule version being counted.
    id: String,
    size: u64,
    /// Bytes processed so far.
    bytes: u64,
    lines: u64,
    words: u64,
    done: bool,
    /// Present once the count is done.
    blake3: Option<String>,
}

/// The state stored for each path.
#[derive(Serialize, Deserialize)]
struct Cursor {
    progress: Progress,
    is_in_word: bool,
    subtrees: Subtrees,
    /// Id of the report capsule, on which `wc` keeps a hold.
    report: Option<String>,
}

impl Cursor {
    fn start(path: &str) -> Result<Self> {
        let capsules::Info { id, size, .. } = capsules::hold(path)?;
        let progress =
            Progress { id, size, bytes: 0, lines: 0, words: 0, done: false, blake3: None };
        Ok(Self { progress, is_in_word: false, subtrees: Subtrees::default(), report: None })
    }

    fn load(path: &str) -> Result<Self> {
        db::get_json(path)?
            .ok_or_else(|| Error::new(format!("{path}: no count; call `count` first")))
    }

    /// Reads at most `blocks` blocks. Releases the hold after the capsule's last block.
    fn step(&mut self, blocks: u64) -> Result<()> {
        let progress = &mut self.progress;
        let mut reader = capsules::open(&progress.id)?;
        reader.seek(SeekFrom::Start(progress.bytes))?;
        let mut buffer = vec![0; BLOCK_BYTES as usize];
        for _ in 0..blocks {
            let offset = progress.bytes;
            let block = &mut buffer[..(progress.size - offset).min(BLOCK_BYTES) as usize];
            reader.read_exact(block)?;
            let tally = Tally::of(block, self.is_in_word);
            self.is_in_word = tally.is_in_word;
            progress.lines += tally.lines;
            progress.words += tally.words;
            progress.bytes += block.len() as u64;
            if progress.bytes == progress.size {
                progress.blake3 = Some(self.subtrees.finish(offset, block).to_string());
                progress.done = true;
                return capsules::release(&progress.id);
            }
            self.subtrees.push(offset, block);
        }
        Ok(())
    }

    fn release(self) -> Result<()> {
        let counted = (!self.progress.done).then_some(self.progress.id);
        counted.iter().chain(&self.report).try_for_each(|id| capsules::release(id))
    }
}

fn count(path: &str, step_bytes: u64) -> Result<Reply> {
    ensure!(
        (1..=STEP_BYTES_MAX).contains(&step_bytes),
        "step_bytes: {step_bytes} is not between 1 and {STEP_BYTES_MAX}"
    );
    let mut cursor = match db::get_json::<Cursor>(path)? {
        Some(cursor) if !cursor.progress.done => cursor,
        Some(cursor) if cursor.progress.id == capsules::stat(path)?.id => {
            return reply(cursor.progress);
        }
        Some(outdated) => {
            outdated.release()?;
            Cursor::start(path)?
        }
        None => Cursor::start(path)?,
    };
    cursor.step(step_bytes.div_ceil(BLOCK_BYTES))?;
    db::put_json(path, &cursor)?;
    reply(cursor.progress)
}

fn write_report(path: &str) -> Result<Reply> {
    let mut cursor = Cursor::load(path)?;
    let Progress { lines, words, bytes, blake3: Some(blake3), .. } = &cursor.progress else {
        return Err(format!("{path}: the count is not done; repeat `count`").into());
    };
    let mut writer = capsules::create()?;
    writer.write_all(format!("{lines} {words} {bytes} {blake3} {path}\n").as_bytes())?;
    let report = writer.finish()?;
    if let Some(old) = cursor.report.replace(report.id.clone()) {
        capsules::release(&old)?;
    }
    db::put_json(path, &cursor)?;
    reply(report)
}

/// The contract.
pub struct Wc;

impl Contract for Wc {
    type Call = Call;
    type Query = Query;

    fn apply(call: Call) -> Result<Reply> {
        match call {
            Call::Count { path, step_bytes } => count(&path, step_bytes.unwrap_or(STEP_BYTES_MAX)),
            Call::WriteReport { path } => write_report(&path),
            Call::Forget { path } => {
                Cursor::load(&path)?.release()?;
                reply(db::delete(&path)?)
            }
        }
    }

    fn query(query: Query) -> Result<Reply> {
        match query {
            Query::Progress { path } => reply(Cursor::load(&path)?.progress),
            Query::Report { path } => match Cursor::load(&path)?.report {
                Some(id) => reply(io::read_to_string(capsules::open(&id)?)?),
                None => Err(format!("{path}: no report; call `write_report` first").into()),
            },
        }
    }
}

contract!(Wc);
