//! Adapts a backup's settings to a new machine.

use crate::config::{Config, Overrides};
use crate::data_dir;
use althing_backup::files::without;
use althing_protocol::{Error, Result};
use std::net::SocketAddr;
use std::path::Path;
use toml::Value;

/// Where the backup's original config is saved if it had to be changed.
const ORIGINAL: &str = "config/host.of-backup.toml";

/// Writes the machine-independent settings over the defaults in `dir`. Returns a note about the other settings.
pub(super) fn restore(dir: &Path, original: Vec<u8>) -> Result<Option<String>> {
    let file = data_dir::config_file(dir);
    let defaults = std::fs::read(&file).map_err(data_dir::failed("read", &file))?;
    let fitted = without(original.clone(), is_of_old_machine).and_then(|(fitted, gone)| {
        data_dir::write_private(&file, &fitted)?;
        Config::load(dir, &Overrides::default()).map(|_| gone)
    });
    let note = match fitted {
        Ok(gone) if gone.is_empty() => return Ok(None),
        Ok(gone) => {
            format!("these settings belong to the old machine, and are off: {}", gone.join(", "))
        }
        Err(Error { message, .. }) => {
            data_dir::write_private(&file, &defaults)?;
            format!(
                "the node has the default settings, because it rejected the old ones ({message})"
            )
        }
    };
    data_dir::write_private(&dir.join(ORIGINAL), &original)?;
    Ok(Some(format!("{note}; {ORIGINAL} in the data directory has all old settings")))
}

fn is_of_old_machine(section: &str, key: &str, value: &Value) -> bool {
    let text = value.as_str().unwrap_or_default();
    let is_one_address =
        |address: SocketAddr| !address.ip().is_loopback() && !address.ip().is_unspecified();
    match (section, key) {
        // The old node may still be running, and this node's GC would delete its chunks.
        ("bucket", _) => true,
        // The secret of a bucket is not among the settings of a backup. The realm's own schedule has it.
        ("backup", "to") => text.contains("://"),
        (_, "listen") => text.parse().is_ok_and(is_one_address),
        ("node", "address")
        | ("peers", "advertise")
        | ("http", "certificate" | "certificate_key") => !text.is_empty(),
        _ => false,
    }
}
