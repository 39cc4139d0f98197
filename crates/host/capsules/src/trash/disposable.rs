//! Decides which files skip the trash. Only a drive marks files so; on other routes, every name is ordinary.

use crate::{Change, Found, Received};
use althing_media_kinds::litter::{Litter, is_temporary};
use althing_protocol::Result;
use serde::{Deserialize, Serialize};

/// Why a file may not be worth keeping. Copies inherit the mark, so each reason also depends on the path.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Disposable {
    /// Both the name and the content were those of litter.
    Litter,
    /// The file is empty. Clients create one before they send the content.
    Placeholder,
    /// A save has put this copy at `path`, and the original into the trash. The mark ends, since the original expires.
    Duplicate { path: String, until_us: u64 },
}

impl Disposable {
    pub(super) fn skips_trash(&self, path: &str, is_replaced: bool, now_us: u64) -> bool {
        match self {
            Self::Litter => Litter::of(path).is_some(),
            // An empty file that stayed empty, such as `__init__.py`, must come back with its folder.
            Self::Placeholder => is_replaced || is_temporary(path) || Litter::of(path).is_some(),
            Self::Duplicate { .. } => self.is_duplicate(path, now_us),
        }
    }

    pub(super) fn is_duplicate(&self, at: &str, now_us: u64) -> bool {
        matches!(self, Self::Duplicate { path, until_us } if path == at && now_us < *until_us)
    }
}

impl Change {
    /// Marks the file that this change creates from `received`, if it is empty or litter.
    pub fn noting_litter(self, received: &Received) -> Result<Self> {
        let size: u64 = received.content.links.iter().map(|link| link.size).sum();
        let mark = match Litter::of(&received.target.path) {
            _ if size == 0 => Disposable::Placeholder,
            Some(litter) if litter.matches(&received.head, size) => Disposable::Litter,
            _ => return Ok(self),
        };
        Ok(self.amend(|details| details.disposable = Some(mark))?.0)
    }
}

impl Found {
    /// Whether a drive created this file empty, and has sent no content since.
    pub fn is_placeholder(&self) -> bool {
        self.record.details.disposable == Some(Disposable::Placeholder)
    }
}

#[cfg(test)]
mod tests {
    use super::Disposable;

    #[test]
    fn a_mark_ends_when_the_file_is_kept_or_renamed() {
        let duplicate = Disposable::Duplicate { path: "/a~".into(), until_us: 10 };
        assert!(duplicate.skips_trash("/a~", false, 9));
        assert!(!duplicate.skips_trash("/a~", false, 10));
        assert!(!duplicate.skips_trash("/b", false, 9));
        assert!(!Disposable::Litter.skips_trash("/b", false, 9));
    }
}
