//! The locks and lock files with which programs keep a document open.

use crate::request::parent_of;
use althing_capsules::path;
use std::time::{Duration, Instant};

/// Office programs may read a document just before they lock it. Nobody gets from a preview to "Save As" so quickly.
const LEAD_MAX: Duration = Duration::from_secs(2);
/// A lock file outlives a crash, and its name can fit several documents. So a later read may be a preview.
const LAG_MAX: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub(super) struct Lock {
    pub(super) token: String,
    pub(super) taken: Instant,
    pub(super) is_from_office: bool,
}

impl Lock {
    /// A file manager may preview a file just before it locks it to copy another over it.
    pub(super) fn covers(&self, read: Instant) -> bool {
        let lead = if self.is_from_office { LEAD_MAX } else { Duration::ZERO };
        read + lead >= self.taken
    }
}

/// When a device last read or wrote a document.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) at: Instant,
    /// The creation of the lock file with which an earlier read opened it.
    pub(super) lock_file: Option<Instant>,
}

impl Read {
    pub(super) fn belongs_to(&self, lock_file: Instant) -> bool {
        self.lock_file == Some(lock_file)
            || (self.at + LEAD_MAX >= lock_file && self.at <= lock_file + LAG_MAX)
    }
}

/// The paths that a lock file of `document` can have. Word drops up to two characters of a long name.
pub(super) fn lock_files(document: &str) -> Vec<String> {
    let folder = parent_of(document);
    let name = path::name(document);
    let of_office =
        name.char_indices().take(3).map(|(at, _)| format!("{folder}/~${}", &name[at..]));
    of_office.chain([format!("{folder}/.~lock.{name}#")]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_preview_at_another_time_opens_nothing() {
        let start = Instant::now();
        let at = |seconds| start + Duration::from_secs(seconds);
        let opens = |seconds| Read { at: at(seconds), lock_file: None }.belongs_to(at(10));
        assert_eq!([0, 9, 11, 60].map(opens), [false, true, true, false]);
        assert!(Read { at: at(60), lock_file: Some(at(10)) }.belongs_to(at(10)));

        let lock = Lock { token: String::new(), taken: at(10), is_from_office: true };
        assert!(!lock.covers(at(0)) && lock.covers(at(9)));
        assert!(!Lock { is_from_office: false, ..lock }.covers(at(9)));
    }
}
