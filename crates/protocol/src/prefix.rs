//! Prefixes as people type them. The realm compares bytes, so a star that was meant as a wildcard matches nothing.

use crate::{Error, Result};

/// The only wildcard of grants: all subdomains of a host, as in `https://*.example.com`.
const SUBDOMAINS: &str = "://*.";

/// The prefix that a person means. A final `/*` means the folder, and `\*` is a star in a name.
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
    Vec::from_iter(prefix.split(SUBDOMAINS).map(|part| part.replace('*', r"\*"))).join(SUBDOMAINS)
}

/// Whether `prefix` has a star that matches only a star.
pub fn has_star(prefix: &str) -> bool {
    prefix.split(SUBDOMAINS).any(|part| part.contains('*'))
}
