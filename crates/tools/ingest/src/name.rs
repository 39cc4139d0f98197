//! Maps file paths to keys.
//!
//! A key is `PREFIX/<absolute path>`, with a trailing slash for a directory. So a depth-first walk with siblings
//! ordered by [`segment`] yields keys in byte order: everything under `a/` stays together, and `a.b`, which sorts
//! before `a/`, precedes all of it.

use althing_capsules::path::{RESERVED, check_is_free};
use althing_protocol::{Error, Result, is_prefix};
use std::{
    ffi::OsStr,
    fmt,
    os::unix::ffi::OsStrExt as _,
    path::{Component, Path},
};

/// Reversibly escapes a file name as printable UTF-8: `\` becomes `\\`, and control characters and invalid bytes become
/// `\xNN`.
pub(crate) fn escape(name: &OsStr) -> String {
    let mut escaped = String::with_capacity(name.len());
    for chunk in name.as_bytes().utf8_chunks() {
        for c in chunk.valid().chars() {
            match c {
                '\\' => escaped.push_str("\\\\"),
                c if c.is_ascii_control() => escaped += &format!("\\x{:02x}", c as u8),
                c => escaped.push(c),
            }
        }
        escaped.extend(chunk.invalid().iter().map(|byte| format!("\\x{byte:02x}")));
    }
    escaped
}

/// A directory entry's part of the key, also used to sort siblings.
pub(crate) fn segment(name: &OsStr, directory: bool) -> String {
    escape(name) + if directory { "/" } else { "" }
}

/// Formats an absolute path with each component escaped. The root becomes an empty string.
pub(crate) fn path(path: &Path) -> String {
    let mut text = String::with_capacity(path.as_os_str().len());
    for component in path.components() {
        if let Component::Normal(name) = component {
            text.push('/');
            text.push_str(&escape(name));
        }
    }
    text
}

/// The key prefix that an ingest writes under.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prefix(String);

impl Prefix {
    /// Validates the prefix. A leading slash is required, and trailing slashes are ignored.
    ///
    /// # Errors
    /// `invalid` if the prefix is malformed. The message describes the valid format.
    pub fn new(prefix: &str) -> Result<Self> {
        let trimmed = prefix.trim_end_matches('/');
        if !trimmed.starts_with('/') || trimmed.contains("//") {
            return Err(Error::invalid(format!(
                "prefix {prefix:?}: expected whole segments after a slash, like /files"
            )));
        }
        if is_prefix(RESERVED.as_bytes(), trimmed.as_bytes()) {
            return Err(Error::invalid(format!(
                "prefix {prefix:?}: {RESERVED} holds the policies and keys of the realm; use another, like /files"
            )));
        }
        check_is_free(trimmed)?;
        Ok(Self(trimmed.to_owned()))
    }

    /// Converts `key` to the path used in records.
    pub(crate) fn path_of(&self, key: &[u8]) -> String {
        let path = key.strip_prefix(self.0.as_bytes()).unwrap_or(key);
        let path = path.strip_suffix(b"/").unwrap_or(path);
        // Keys written by an ingest are always UTF-8.
        String::from_utf8_lossy(path).into_owned()
    }

    /// The key of the absolute path `path`.
    pub(crate) fn key(&self, path: &Path, directory: bool) -> String {
        let slash = if directory { "/" } else { "" };
        format!("{}{}{slash}", self.0, self::path(path))
    }
}

impl fmt::Display for Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// The inverse of `escape`, to prove that it is lossless.
    fn unescape(text: &str) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut rest = text;
        while let Some(at) = rest.find('\\') {
            bytes.extend_from_slice(&rest.as_bytes()[..at]);
            if let Some(after) = rest[at..].strip_prefix("\\\\") {
                bytes.push(b'\\');
                rest = after;
            } else {
                bytes.push(u8::from_str_radix(&rest[at + 2..at + 4], 16).unwrap());
                rest = &rest[at + 4..];
            }
        }
        bytes.extend_from_slice(rest.as_bytes());
        bytes
    }

    #[test]
    fn common_names_are_not_escaped() {
        assert_eq!(escape(OsStr::new("Übersicht 100%.txt")), "Übersicht 100%.txt");
        assert_eq!(escape(OsStr::from_bytes(b"a\xff\n\\x")), r"a\xff\x0a\\x");
    }

    #[test]
    fn keys_are_absolute_paths_under_the_prefix() {
        let prefix = Prefix::new("/files//").unwrap();
        assert_eq!(prefix.key(Path::new("/usr/share"), true), "/files/usr/share/");
        assert_eq!(prefix.key(Path::new("/usr/share"), false), "/files/usr/share");
        assert_eq!(prefix.key(Path::new("/"), true), "/files/");
        for directory in [false, true] {
            let key = prefix.key(Path::new("/usr/share"), directory);
            assert_eq!(prefix.path_of(key.as_bytes()), path(Path::new("/usr/share")));
        }
        for bad in ["", "/", "files", "/a//b", "/a/.vdfs"] {
            assert!(Prefix::new(bad).is_err(), "{bad}");
        }
    }

    proptest! {
        #[test]
        fn escaping_is_reversible(name in proptest::collection::vec(1u8.., 0..40)) {
            let escaped = escape(OsStr::from_bytes(&name));
            prop_assert!(!escaped.contains(char::is_control) || escaped.chars().any(|c| c.is_control() && !c.is_ascii()));
            prop_assert_eq!(unescape(&escaped), name);
        }
    }
}
