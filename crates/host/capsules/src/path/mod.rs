//! Capsule path validation and reserved paths.

mod file;
mod folder;
mod unicode;

pub use file::{FilePath, name};
pub use folder::FolderPath;
pub use unicode::{composed, decomposed};

use crate::attached;
use althing_protocol::{Error, ProgramId, Result, jobs::TASKS};

pub use althing_context::access::{NODES, RESERVED};
pub use althing_protocol::capsules::is_reserved;
pub(crate) use althing_protocol::capsules::{POLICIES, has_policy, prefixes};

/// Upload path for transform modules. No policy applies here, so they are stored unmodified.
pub const IMAGES: &str = "/.althing/images";
pub(crate) const PUBLISHERS: &str = "/.althing/publishers/";
/// The files of each model are stored below this path.
pub const MODELS: &str = "/.althing/models";
/// Upload path for temporary input to a single operation. No record is created.
pub const SCRATCH: &str = "/.althing/scratch";
/// Key prefix, followed by the id of a member removed during a cluster split. The empty marker exists until that side's
/// writes have been salvaged.
pub const UNSALVAGED: &str = "/.althing/nodes/unsalvaged/";
pub(crate) const RESULTS: &str = "/.althing/nodes/results/";

/// Adds a leading slash to `text` if it is missing.
pub fn rooted(text: &str) -> String {
    if text.starts_with('/') { text.to_owned() } else { format!("/{text}") }
}

/// Returns why `path` is invalid, or `None` if it is valid.
pub(crate) fn fault(path: &str) -> Option<&'static str> {
    if path == "/" {
        Some("has no name; use a path like /photos/a.jpg")
    } else if path.chars().any(char::is_control) {
        Some("has a control character; leave it out")
    } else if path.split('/').any(|part| matches!(part, "." | "..")) {
        Some(
            "has a part . or .., which browsers and file systems would resolve to another path; write the path \
             out in full",
        )
    } else {
        None
    }
}

/// Normalises a policy prefix to `/` or a path without a trailing slash.
pub(crate) fn prefix(text: &str) -> Result<String> {
    match text.trim_end_matches('/') {
        "" => Ok("/".into()),
        text => FilePath::parse(text).map(String::from),
    }
}

/// Rejects reserved paths, so that even the owner cannot overwrite the realm keys with a file.
///
/// # Errors
/// `invalid`, with the reason.
pub fn check_is_free(path: &str) -> Result<()> {
    let reason = match attached::split(path) {
        Some(_) => format!("a part {} holds sidecars", attached::PART),
        None if is_reserved(path) => format!("{RESERVED} holds the policies and keys of the realm"),
        None => return Ok(()),
    };
    Err(Error::invalid(format!("path {path}: {reason}; choose another path")))
}

/// Like [`check_is_free`], but allows task package paths, which grants already restrict to owners.
pub(crate) fn check_is_for_capsules(path: &str) -> Result<()> {
    match path.strip_prefix(TASKS).and_then(|rest| rest.strip_prefix('/')) {
        Some(name) if ProgramId::new(name).is_ok() => Ok(()),
        _ => check_is_free(path),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parse_only_adds_a_leading_slash() {
        for text in ["a", "a/b", "a//b", "é +%", "a/", "..a"] {
            assert_eq!(FilePath::parse(text).map(String::from), Ok(format!("/{text}")));
        }
        for text in ["", "/", "a/../b", "./a", "a\nb", &"a".repeat(crate::limits::PATH_BYTES_MAX)] {
            assert!(FilePath::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn task_paths_are_the_only_reserved_paths_that_accept_capsules() {
        assert_eq!(check_is_for_capsules("/.althing/tasks/photo-thumbnails"), Ok(()));
        for rest in ["tasks", "tasks/", "tasks/a/b", "tasksa", "nodes/keys"] {
            assert!(check_is_for_capsules(&format!("{RESERVED}/{rest}")).is_err(), "{rest}");
        }
    }

    #[test]
    fn prefixes_match_only_at_segment_boundaries() {
        assert_eq!(prefixes("/a/bc/d").collect::<Vec<_>>(), ["/a/bc/d", "/a/bc", "/a", "/"]);
    }
}
