//! Moves a file or a whole folder, without replacing or exposing anything by accident.
//!
//! ```text
//!   route      maps old paths to new ones
//!   audience   compares the readers of two paths
//!   check      predicts what a move would replace and expose
//!   step       moves a file, or the next files of a folder
//!   page       moves or copies as many files of a folder as fit into one transaction
//!   settings   takes a folder's policies and snapshot schedules along
//!   hide       finds the routes into a hidden folder, and back
//!   hiding     takes a photo's companions along into a private folder, or refuses to hide it
//!   following  takes its own previews and sidecars along in any other move
//!   finder     asks the media feature for those companions
//!   ties       remembers them for a photo that gets a new name or new content
//!   former     finds those again, wherever they are by then
//!   copies     recognises a move by copy and delete
//!   late       refuses companions that arrive after their photo was hidden
//! ```
//!
//! A move stores no progress and changes no stored grant. Each file is at either its old or its new path, and each step
//! checks its files again, so an interrupted move exposes nothing, and repeating it finishes it.

mod audience;
mod check;
pub(crate) mod copies;
mod finder;
mod following;
mod former;
mod hide;
mod hiding;
pub(crate) mod late;
mod page;
mod recent;
mod route;
mod settings;
mod step;
pub(crate) mod ties;

pub(crate) use audience::{Audiences, hides};
pub use check::MoveCheck;
pub use copies::CopiedFile;
pub(crate) use finder::AttachedFinder;
pub use finder::CompanionFinder;
pub use former::FormerCompanion;
pub use hide::{HideInput, HideStep, UnhideInput};
use hiding::Accompanied;
pub use hiding::FileMove;
pub(crate) use hiding::{HidingState, Turn};
pub use page::{CopyFolderInput, MoveFailure, MoveStep};
pub(crate) use page::{fit_together, no_files};
pub use route::Route;
pub use step::{MoveInput, PlannedMove};
pub use ties::{Kinship, Tie};
