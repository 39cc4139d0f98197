//! Remembers a photo's companions when it gets a new name. Only their names connect them to it, and some stay behind:
//! all of them over S3, and a raw file or a video in any move. Hiding the photo later must still find them. The same
//! holds after an edit, which may change the time that shows a raw file or a video to be of the same shot.
//!
//! ```text
//!   stored    the notes on a photo, and the links from a companion to its later versions
//!   noting    writes a note before a copy or move, and after an edit
//!   inherit   hands notes and links on when a file gets a new UUID
//!   former    finds the noted companions, wherever they are now
//! ```

mod former;
mod inherit;
mod noting;
mod stored;

pub use former::FormerCompanion;
pub(crate) use former::NotedIds;
pub(crate) use inherit::pass_on_ties;
pub use noting::Tie;
pub(crate) use noting::{TieNotes, note_parts};
pub use stored::Kinship;
pub(crate) use stored::{prune_heirs, was_companion_before};
