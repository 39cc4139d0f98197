//! `[plugins.NAME]`: one plugin. A file `NAME.toml` in the folder of plugins has the same keys.

use althing_protocol::{Error, Result};
use std::collections::BTreeMap;

pub use althing_drivers::Settings as Plugin;

/// Checks what types alone do not say.
pub(super) fn check(plugins: &BTreeMap<String, Plugin>) -> Result<()> {
    plugins.iter().try_for_each(|(name, plugin)| {
        plugin.check(name).map_err(|mistake| Error::invalid(format!("[plugins.{name}]: {mistake}")))
    })
}

#[cfg(test)]
mod tests;
