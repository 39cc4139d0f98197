//! Stores the words of papers, and finds papers by them. The text is extracted elsewhere.
//!
//! ```text
//!   reading   what the nodes have read of a file: a fact, which its copies share
//!   supplied  the words of its sidecar ocr.txt: a key attached to the entry
//!   state     both together, and why a paper is not searched
//!   index ─> search
//! ```
//!
//! Both are sealed, and are reached only through their file. Only the in-memory index holds words as plaintext.

mod index;
mod list;
mod reading;
mod search;
mod state;
mod supplied;

pub(crate) use index::Papers;
pub use list::Words;
pub use reading::{Position, Reading};
pub use search::{Reader, Readiness, UnreadCauses, WordMatches, WordsInput};

use crate::{EntryPage, Tree, walk::Walk};
use althing_capsules::FolderPath;
use althing_media_kinds::{Format, is_clutter};
use althing_operations::Context;
use althing_protocol::Result;
use state::{Gap, State};

/// The files of a folder whose words are wanted.
#[derive(Clone, Copy)]
pub enum Formats {
    /// PDFs and TIFFs.
    Papers,
    /// All formats that OCR reads.
    PapersAndPictures,
}

impl Tree {
    /// Returns a page with the next file below `folder` whose words are not all stored, and whose policy lets it be read.
    ///
    /// # Errors
    /// `conflict` for a folder in a mount.
    pub async fn next_unread(
        &self,
        context: &Context,
        folder: FolderPath,
        formats: Formats,
        after: Option<String>,
    ) -> Result<EntryPage> {
        let index = match formats {
            Formats::Papers => Some(self.papers(context.read).await?.unread),
            Formats::PapersAndPictures => None,
        };
        let walk = Walk {
            folder: folder.into(),
            is_recursive: true,
            after,
            limit: Some(1),
            index,
            ..Walk::default()
        };
        let context = context.clone();
        let page = self.capsules.inspect(context.read, move |capsules, view| {
            walk.page(capsules, view, &context, |entry, _| {
                let state = State::at(capsules, view, &entry.path);
                (state.is_paper || is_picture(&entry.path))
                    && matches!(state.gap, Some(Gap::Waiting | Gap::Scans))
            })
        });
        page.await
    }
}

fn is_picture(path: &str) -> bool {
    let is_hidden = althing_capsules::path::name(path).starts_with('.');
    Format::of_name(path).is_some() && !is_hidden && !is_clutter(path)
}
