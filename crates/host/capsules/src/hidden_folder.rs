//! The subfolder `hidden` of a private folder, where its holder hides photos from her own screen and from her links.
//!
//! It has the same holders and no grant of its own. But links and moves treat it as a private folder within that one.

use althing_protocol::{SYS, grant::NOBODY, is_prefix, v1::Grant};
use althing_realm::GrantTable;

/// Its name, between slashes.
pub const SEGMENT: &str = "/hidden/";

/// The exclusive grants that would make all hidden folders private.
pub(crate) fn reservations(table: &GrantTable, now_us: u64) -> impl Iterator<Item = Grant> {
    let private =
        table.exclusive_grants(now_us).filter(|it| it.is_for(SYS, "get") || it.is_for(SYS, "list"));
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
pub(crate) fn contains(table: &GrantTable, path: &str, now_us: u64) -> bool {
    path.contains(SEGMENT)
        && reservations(table, now_us).any(|it| is_prefix(&it.prefix, path.as_bytes()))
}

/// Whether a move from `from` to `to` enters a hidden folder.
pub(crate) fn is_entered(table: &GrantTable, from: &str, to: &str, now_us: u64) -> bool {
    contains(table, to, now_us) && !contains(table, from, now_us)
}
