//! Reads a paper for a few seconds, and stores how far it got. So a long one delays no other, and outlasts a restart.

use super::{Papers, text};
use crate::limits::{PAGE_ATTEMPTS_MAX, PAPER_PAGES_MAX};
use althing_capsules::Found;
use althing_models_wire::Layer;
use althing_ocr::{OpenFile, limits::FILE_BYTES_MAX};
use althing_operations::memory::Memory;
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, blocking};
use althing_vdfs::{
    limits::WORDS_BYTES_MAX,
    words::{Position, Reading},
};
use serde::{Deserialize, Serialize};
use std::time::{Duration, Instant};

/// No further page is begun after this time. A new paper waits for it, and each step writes all words again.
const STEP_TIME: Duration = Duration::from_secs(15);
/// Nor after this much text, which the step holds in memory.
const STEP_TEXT_BYTES_MAX: usize = 1 << 20;
/// The memory that must be free beside the node's and the worker's copies of a file.
const SPARE_MEMORY_BYTES: u64 = 96 << 20;

#[derive(Serialize, Deserialize)]
pub(super) struct Task {
    pub(super) path: String,
    /// Begin at the first page, even if the file was read before.
    pub(super) restarts: bool,
}

/// What remains to be done for a paper.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) enum Left {
    /// Pages that have given no words yet.
    Pages,
    /// The model has yet to check that the text layers say what the pages show.
    Check,
    /// Pages that need the model, which is not installed.
    Scans,
    /// Pages that cannot be read, for this reason.
    Fault(String),
    Nothing,
}

impl Left {
    pub(super) fn of(reading: &Reading, has_model: bool) -> Self {
        let can_go_on = reading.next.is_some_and(|next| has_model || !next.with_model);
        match (can_go_on, reading.lacks_pages()) {
            (true, true) => Self::Pages,
            (true, false) => Self::Check,
            (false, true) => Self::Scans,
            (false, false) => reading.fault.clone().map_or(Self::Nothing, Self::Fault),
        }
    }

    pub(super) fn is_work(&self) -> bool {
        matches!(self, Self::Pages | Self::Check)
    }
}

/// The words of some pages.
struct Progress {
    reading: Reading,
    text: String,
}

impl Papers {
    /// Fails only if another attempt may succeed.
    pub(super) async fn step_here(&self, Task { path, restarts }: &Task) -> Result<Left> {
        let path = path.clone();
        let stored = self.capsules.inspect(Freshness::Linearizable, move |capsules, view| {
            let Some(found) = capsules.find(view, &path)? else { return Ok(None) };
            Ok(Some((Reading::of(view, &found)?, found)))
        });
        let Some((reading, found)) = stored.await? else { return Ok(Left::Nothing) };
        let reading = if *restarts { Reading::after(reading.words) } else { reading };
        let has_model = self.has_model().await?;
        let left = Left::of(&reading, has_model);
        if !left.is_work() {
            return Ok(left);
        }
        let mut progress = Progress { reading, text: String::new() };
        let outcome = match self.load(&found).await {
            Ok(file) => progress.read(&file).await,
            Err(error) if is_due_to_the_file(&error) => Err(error),
            // A file whose keeper is offline has not been tried.
            Err(error) => return Err(error),
        };
        let (reading, outcome) = blocking(move || Ok(progress.conclude(outcome))).await?;
        self.capsules.commit_as_node(reading.note(&found)?).await?;
        outcome.map(|()| Left::of(&reading, has_model))
    }

    async fn load(&self, found: &Found) -> Result<OpenFile<'_>> {
        // A file over the limit is refused without being loaded.
        let size = found.size().filter(|size| *size <= FILE_BYTES_MAX as u64).unwrap_or(0);
        if Memory::now().is_some_and(|it| it.free_bytes < SPARE_MEMORY_BYTES + 2 * size) {
            return Err(Error::exhausted(
                "the machine has too little free memory to read a paper; close other programs, or run the \
                 models on another member",
            ));
        }
        self.ocr.open(found.size(), self.capsules.read_result_as_node(found).await?).await
    }
}

impl Progress {
    /// Stops at the end of a pass, so that the text layers of other papers come before the model's work.
    async fn read(&mut self, file: &OpenFile<'_>) -> Result<()> {
        let begun = Instant::now();
        let page_count = file.page_count().await?;
        let reading = &mut self.reading;
        if page_count > PAPER_PAGES_MAX {
            reading.fault = Some(too_long(&format!("{PAPER_PAGES_MAX} pages")));
        }
        while let Some(Position { page, with_model }) = reading.next {
            let lines = if with_model {
                file.page(page).await?.lines
            } else {
                let Layer { lines, is_whole } = file.layer(page).await?;
                reading.has_scans |= !is_whole;
                lines
            };
            self.text += &text::for_search(&lines);
            reading.attempts = 0;
            if page >= page_count.min(PAPER_PAGES_MAX) {
                reading.next = (!with_model).then_some(Position { page: 1, with_model: true });
                break;
            }
            reading.next = Some(Position { page: page + 1, with_model });
            if begun.elapsed() >= STEP_TIME || self.text.len() > STEP_TEXT_BYTES_MAX {
                break;
            }
        }
        Ok(())
    }

    /// Returns the reading to store, and the error unless the reading now accounts for it. Blocks.
    fn conclude(self, outcome: Result<()>) -> (Reading, Result<()>) {
        let Self { mut reading, text } = self;
        reading.words.add(&text);
        if reading.words.is_cut {
            let fault = too_long(&format!("{} KiB of different words", WORDS_BYTES_MAX >> 10));
            return (Reading { next: None, fault: Some(fault), ..reading }, Ok(()));
        }
        let Err(error) = outcome else { return (reading, Ok(())) };
        // A missing program or model is no fault of this paper.
        reading.attempts += u8::from(error.kind != Kind::Conflict);
        if !is_due_to_the_file(&error) && reading.attempts < PAGE_ATTEMPTS_MAX {
            return (reading, Err(error));
        }
        // If only the check has failed, the text layers stand.
        if reading.lacks_pages() {
            reading.fault = Some(match reading.next.map(|next| next.page) {
                Some(page @ 2..) => format!("page {page}: {}", error.message),
                _ => error.message,
            });
        }
        (Reading { next: None, ..reading }, Ok(()))
    }
}

/// Whether the file, or a transform's refusal of it, would give the same error each time.
fn is_due_to_the_file(error: &Error) -> bool {
    matches!(error.kind, Kind::Invalid | Kind::GuestFailed)
}

fn too_long(limit: &str) -> String {
    format!("has more than {limit}, so a search finds only its beginning; split the file")
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_vdfs::words::Words;

    fn fail(reading: Reading, error: Error) -> (Reading, Result<()>) {
        Progress { reading, text: String::new() }.conclude(Err(error))
    }

    fn at(page: u32, with_model: bool) -> Reading {
        let next = Some(Position { page, with_model });
        Reading { next, ..Reading::after(Words::of(String::new())) }
    }

    #[test]
    fn a_page_that_keeps_ending_the_worker_is_given_up() {
        let mut reading = at(3, false);
        for attempt in 1..=PAGE_ATTEMPTS_MAX {
            assert_eq!(Left::of(&reading, true), Left::Pages);
            (reading, _) = fail(reading, Error::conflict("the program is missing"));
            let outcome;
            (reading, outcome) = fail(reading, Error::unavailable("needs more memory"));
            assert_eq!(outcome.is_ok(), attempt == PAGE_ATTEMPTS_MAX);
        }
        assert_eq!(Left::of(&reading, true), Left::Fault("page 3: needs more memory".into()));
    }

    #[test]
    fn a_failure_of_the_model_is_a_fault_only_if_pages_depend_on_it() {
        let left = |reading| Left::of(&fail(reading, Error::invalid("is damaged")).0, true);
        assert_eq!(left(at(1, true)), Left::Nothing);
        let with_scans = Reading { has_scans: true, ..at(1, true) };
        assert_eq!(left(with_scans), Left::Fault("is damaged".into()));
    }
}
