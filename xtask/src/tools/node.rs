//! Installs Node.js, which builds the web UI and JavaScript guests.

use super::{command, conda};
use crate::{
    Result,
    command::{output, works},
};

const OLDEST_MAJOR: u32 = 26;

/// Installs Node.js and npm if missing or too old. Errors explain how to install them manually.
pub(crate) fn provide() -> Result<()> {
    let version = output(command("node").arg("--version")).unwrap_or_default();
    if is_supported(&version) && works(command("npm").arg("--version")) {
        return Ok(());
    }
    conda::install(&format!("nodejs={OLDEST_MAJOR}"), &["node", "npm"]).map_err(|error| {
        eprintln!("    {error}");
        format!("Node.js with npm is missing or too old; install version {OLDEST_MAJOR} or newer")
    })
}

fn is_supported(version: &str) -> bool {
    let major = version.trim_start_matches('v').split('.').next();
    major.and_then(|major| major.parse::<u32>().ok()).is_some_and(|major| major >= OLDEST_MAJOR)
}

#[cfg(test)]
mod tests {
    use super::is_supported;

    #[test]
    fn accepts_only_recent_versions() {
        assert!(is_supported("v26.0.0\n"));
        assert!(is_supported("v100.1.0\n"));
        assert!(!is_supported("v25.9.0\n"));
        assert!(!is_supported("command not found"));
    }
}
