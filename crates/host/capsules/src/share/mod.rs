//! Share links: restrict which files a guest can see and strip their location metadata.
//!
//! ```text
//!   link       builds a link's grants
//!   rights     evaluates those grants
//!   blanking   strips location metadata on read
//! ```
//!
//! Link options such as `present` are encoded as pseudo-methods in grants. The `*` wildcard does not match them.

mod blanking;
mod link;
mod rights;

pub(crate) use blanking::{Scans, hides_metadata};
pub use link::{Link, Positions};
pub(crate) use rights::Rights;

/// Pseudo-method that reveals locations, which grants with `present` otherwise hide.
const POSITIONS: &str = "positions";
/// Pseudo-method that hides locations in a grant without `present`.
const NO_POSITIONS: &str = "no_positions";
/// Allows listing a folder, showing only the files that the caller has other grants for. Older nodes do not know this
/// method, and reject such listings.
pub(crate) const BROWSE: &str = "browse";

fn names(grant: &althing_protocol::v1::Grant, word: &str) -> bool {
    grant.method.split('|').any(|method| method == word)
}
