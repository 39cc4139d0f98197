//! Paths of capsules, and the reserved part of the tree.

use crate::{attached, limits::PATH_BYTES_MAX};
use althing_protocol::{Error, ProgramId, Result, jobs::TASKS};

pub use althing_protocol::capsules::is_reserved;
pub(crate) use althing_protocol::capsules::{POLICIES, has_policy, prefixes};

/// Only the realm's owner writes below this path.
pub const RESERVED: &str = "/.althing";
/// The module of a policy is uploaded for this path, where no policy changes it.
pub const IMAGES: &str = "/.althing/images";
pub(crate) const PUBLISHERS: &str = "/.althing/publishers/";
/// Each sealed secret is stored at this prefix followed by its name.
pub const SECRETS: &str = "/.althing/secrets/";
/// The files of each model are stored below this path.
pub const MODELS: &str = "/.althing/models";
/// Bytes that one operation reads, and that never get a record, are uploaded for this path.
pub const SCRATCH: &str = "/.althing/scratch";
/// Nodes write below this path, too.
pub const NODES: &str = "/.althing/nodes";
/// Followed by the id of a member that was removed during a split. The key has an empty value, and exists until that
/// side's writes have been copied.
pub const UNSALVAGED: &str = "/.althing/nodes/unsalvaged/";
pub(crate) const KEYS: &str = "/.althing/nodes/keys";
pub(crate) const RESULTS: &str = "/.althing/nodes/results/";

/// `text` with a slash in front.
pub fn rooted(text: &str) -> String {
    if text.starts_with('/') { text.to_owned() } else { format!("/{text}") }
}

/// The path of a capsule. Only a missing slash in front is added: `a//b` and `a/b` are two paths, as in S3.
///
/// # Errors
/// `invalid`, with the reason.
pub fn parse(text: &str) -> Result<String> {
    let path = rooted(text);
    if path.len() > PATH_BYTES_MAX {
        let bytes = path.len();
        return Err(Error::invalid(format!(
            "path: has {bytes} bytes; use at most {PATH_BYTES_MAX}"
        )));
    }
    match fault(&path) {
        Some(fault) => Err(Error::invalid(format!("path {path:?}: {fault}"))),
        None => Ok(path),
    }
}

/// Why `path` is not a valid capsule path, if it is not.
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

/// The prefix of a policy: `/`, or a path without a slash at its end.
pub(crate) fn prefix(text: &str) -> Result<String> {
    match text.trim_end_matches('/') {
        "" => Ok("/".into()),
        text => parse(text),
    }
}

/// Refuses a reserved path. Even the owner must not replace the realm keys by a photo.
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

/// As [`check_is_free`], but allows the package of an installed task. The grants reserve its path for the owners.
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
            assert_eq!(parse(text), Ok(format!("/{text}")));
        }
        for text in ["", "/", "a/../b", "./a", "a\nb", &"a".repeat(PATH_BYTES_MAX)] {
            assert!(parse(text).is_err(), "{text}");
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
    fn prefixes_are_whole_segments() {
        assert_eq!(prefixes("/a/bc/d").collect::<Vec<_>>(), ["/a/bc/d", "/a/bc", "/a", "/"]);
    }
}
