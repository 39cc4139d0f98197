//! Chooses the earlier images that a program keeps.

use super::version_of;
use althing_protocol::{limits::PROGRAM_VERSIONS_MAX, v1};

/// How to make room among a program's earlier images.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Retention {
    /// Evict the oldest image, as semantics 1 and 2 do.
    Images,
    /// Evict a version's last image only if no version has several.
    Versions,
}

impl Retention {
    /// Evicts one of the `kept` images, which are sorted newest first, if there are too many.
    pub(crate) fn trim(self, kept: &mut Vec<v1::ImageInfo>, active: &v1::ImageInfo) {
        if matches!(self, Self::Versions)
            && kept.len() > PROGRAM_VERSIONS_MAX
            && let Some(at) = spare_build(kept, active)
        {
            kept.remove(at);
        }
        kept.truncate(PROGRAM_VERSIONS_MAX);
    }
}

/// Finds the oldest superseded build. If it can, it spares the previous image, which a plain rollback needs, and each
/// version's first build, which is usually the release.
fn spare_build(kept: &[v1::ImageInfo], active: &v1::ImageInfo) -> Option<usize> {
    let same_version = |at: usize| move |other| version_of(other) == version_of(&kept[at]);
    let has_newer = |&at: &usize| kept[..at].iter().chain([active]).any(same_version(at));
    let has_older = |&at: &usize| kept[at + 1..].iter().any(same_version(at));
    let intermediate = (1..kept.len()).filter(has_newer).rfind(has_older);
    intermediate.or_else(|| (0..kept.len()).rfind(has_newer))
}
