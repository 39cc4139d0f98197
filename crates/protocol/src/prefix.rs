//! Prefixes as people type them. The realm compares bytes, so a star that was meant as a wildcard matches nothing.

use crate::{Error, Result};

/// The only wildcard of grants: all subdomains of a host, as in `https://*.example.com`.
const SUBDOMAINS: &str = "://*.";

/// Parses a prefix typed by a user. A trailing `/*` means the folder, and `\*` is a literal star.
///
/// # Errors
/// `invalid` for any other star.
pub fn read(typed: &str) -> Result<String> {
    let folder = match typed.strip_suffix("/*") {
        Some("") => "/",
        // `https://*` names no folder, and the rest of it would cover every host.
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

/// The text that [`read`] turns into `prefix`.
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
