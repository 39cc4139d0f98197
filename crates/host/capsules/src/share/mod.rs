//! Shared links: limits which files a guest sees, and hides where they were taken.
//!
//! ```text
//!   link       makes the grants of a link
//!   rights     reads them
//!   blanking   removes positions from a read
//! ```
//!
//! A link's options are pseudo-methods in its grants, like `present`. `*` includes none of them.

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
/// Allows listing a folder, showing only the files that the caller has other grants for. Older nodes do not know this
/// method, and reject such listings.
pub(crate) const BROWSE: &str = "browse";

fn names(grant: &althing_protocol::v1::Grant, word: &str) -> bool {
    grant.method.split('|').any(|method| method == word)
}
