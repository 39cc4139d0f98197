//! The subfolder `hidden` of a private folder, where its holder hides photos from her own screen and from her links.
//!
//! It has the same holders and no grant of its own. But links and moves treat it as a private folder within that one.

use althing_protocol::{SYS, grant::NOBODY, is_prefix, v1::Grant};
use althing_realm::access::Privacy;

/// Its name, between slashes.
pub const SEGMENT: &str = "/hidden/";

/// The exclusive grants that would make all hidden folders private.
pub(crate) fn reservations(privacy: &Privacy) -> impl Iterator<Item = Grant> {
    let private =
        privacy.exclusive_grants().filter(|it| it.is_for(SYS, "get") || it.is_for(SYS, "list"));
    private.map(|grant| {
        let folder = grant.prefix.strip_suffix(b"/").unwrap_or(&grant.prefix);
        Grant {
            subject: NOBODY.into(),
            prefix: [folder, SEGMENT.trim_end_matches('/').as_bytes()].concat(),
            ..grant.clone()
        }
    })
}

/// Whether `path` is in a hidden folder. A folder's path must end with a slash.
pub(crate) fn contains(privacy: &Privacy, path: &str) -> bool {
    path.contains(SEGMENT) && reservations(privacy).any(|it| is_prefix(&it.prefix, path.as_bytes()))
}

/// Whether a move from `from` to `to` enters a hidden folder.
pub(crate) fn is_entered(privacy: &Privacy, from: &str, to: &str) -> bool {
    contains(privacy, to) && !contains(privacy, from)
}
