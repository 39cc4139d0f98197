//! Parses user-entered prefixes. The realm compares raw bytes, so a `*` meant as a wildcard would match nothing.

use crate::{Error, Result};

/// The only wildcard that grants support: all subdomains of a host, as in `https://*.example.com`.
const SUBDOMAINS: &str = "://*.";

/// Parses a prefix typed by a user. A trailing `/*` means the folder, and `\*` is a literal star.
///
/// # Errors
/// `invalid` for any other star.
pub fn read(typed: &str) -> Result<String> {
    let folder = match typed.strip_suffix("/*") {
        Some("") => "/",
        // `https://*` is not a folder, and stripping the `/*` would match every host.
        Some(folder) if !folder.ends_with(":/") => folder,
        _ => typed,
    };
    if folder.split(r"\*").any(has_star) {
        return Err(Error::invalid(format!(
            "prefix {typed:?}: a * is a wildcard only in a final /*; name a folder, or write \\* for a star in a name"
        )));
    }
    Ok(folder.replace(r"\*", "*"))
}

/// Escapes `prefix`. The inverse of [`read`].
pub fn escape(prefix: &str) -> String {
    prefix
        .split(SUBDOMAINS)
        .map(|part| part.replace('*', r"\*"))
        .collect::<Vec<_>>()
        .join(SUBDOMAINS)
}

/// Whether `prefix` contains a literal star.
pub fn has_star(prefix: &str) -> bool {
    prefix.split(SUBDOMAINS).any(|part| part.contains('*'))
}
