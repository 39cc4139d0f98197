//! Shared links: which files a guest sees, and that the guest does not see where they were made.
//!
//! ```text
//!   link       makes the grants of a link
//!   rights     reads them
//!   blanking   removes positions from a read
//! ```
//!
//! A link's choices are words among the methods of its grants, as `present` is. `*` includes none of them.

mod blanking;
mod link;
mod rights;

pub(crate) use blanking::{Scans, hides_metadata};
pub use link::{Link, Positions};
pub(crate) use rights::Rights;

/// A grant that names `present` hides positions, unless it also names this word.
const POSITIONS: &str = "positions";
/// Hides positions, for a guest whose grant does not name `present`.
const NO_POSITIONS: &str = "no_positions";
/// Opens the lists of a folder, which then show only the files that the caller has other grants for. An older node
/// does not know the word, and refuses these lists.
pub(crate) const BROWSE: &str = "browse";

fn names(grant: &althing_protocol::v1::Grant, word: &str) -> bool {
    grant.method.split('|').any(|method| method == word)
}
