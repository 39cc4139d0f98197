//! Share links: restrict which files a guest can see and strip their location metadata.
//!
//! ```text
//!   item       the identity of a shared file or folder     record     a link's items, in the state
//!   links      computes a guest's grants from them         follow     updates them before a write
//!   manage     creates, lists and revokes links            link       the stored grants of a guest token
//!   adopt      treats such a token as a link               rights     evaluates a guest's grants
//!   blanking   strips location metadata on read             mounted    identifies a folder in a mount
//!   moves      the moves and saves that links follow       withheld   previews and sidecars that guests lack
//! ```
//!
//! A guest's grants are a function of the state. A write that bypasses `follow` can end a link, but
//! cannot make it show another file.
//!
//! Link options such as `present` are encoded as pseudo-methods in grants. The `*` wildcard does not match them.

mod adopt;
mod blanking;
mod follow;
mod item;
mod link;
mod links;
pub(crate) mod manage;
mod mounted;
mod moves;
mod record;
mod rights;
mod withheld;

pub(crate) use blanking::{Scans, hides_metadata};
pub use link::{Link, Positions};
pub use links::common_folder;
pub(crate) use links::{Links, may_be_link};
pub(crate) use moves::Move;
pub use record::RECORDS;
pub(crate) use rights::Rights;

/// The method of `sys` that lets a member share files by a link. `*` does not include it.
pub const SHARE: &str = "share";
/// Pseudo-method that reveals locations, which grants with `present` otherwise hide.
const POSITIONS: &str = "positions";
/// Pseudo-method that hides locations in a grant without `present`.
const NO_POSITIONS: &str = "no_positions";
/// Allows listing a folder, showing only the files that the caller has other grants for.
pub(crate) const BROWSE: &str = "browse";

fn names(grant: &althing_protocol::v1::Grant, word: &str) -> bool {
    grant.method.split('|').any(|method| method == word)
}
