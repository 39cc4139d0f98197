//! The grant that an author or caller needs.

use std::fmt;

/// Role prefix for extension names. The extension NAME has the role `extension-NAME`, so that every node can look up
/// its name.
pub const EXTENSION_ROLE: &str = "extension-";

/// The permission that a call needs: a program, a method and a path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequiredGrant {
    /// The program called.
    pub program: String,
    /// Its method; queries are methods too.
    pub method: String,
    /// The path touched; empty when the method has none.
    pub path: Vec<u8>,
}

impl RequiredGrant {
    /// Creates a requirement without a path.
    pub fn new(program: impl Into<String>, method: impl Into<String>) -> Self {
        Self { program: program.into(), method: method.into(), path: Vec::new() }
    }

    /// Sets the path.
    pub fn at(mut self, path: impl Into<Vec<u8>>) -> Self {
        self.path = path.into();
        self
    }
}

/// Matches by whole segments: `/a` covers `/a` and `/a/b`, but not `/ab`.
pub fn is_prefix(prefix: &[u8], path: &[u8]) -> bool {
    let Some(rest) = path.strip_prefix(prefix) else { return false };
    prefix.is_empty() || prefix.ends_with(b"/") || rest.is_empty() || rest.starts_with(b"/")
}

impl fmt::Display for RequiredGrant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.program, self.method)?;
        if !self.path.is_empty() {
            write!(f, " at {}", self.path.escape_ascii())?;
        }
        Ok(())
    }
}
