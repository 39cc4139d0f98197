//! Replaces a stopped node's state with another member's.

use crate::config::Config;
use crate::data_dir::Lock;
use crate::node::realm_options;
use althing_protocol::{Contact, Result};
use althing_realm::{Realm, Repaired};

/// Replaces the state of the node of `config`; see [`Realm::repair`]. The old state is moved aside, not removed.
///
/// # Errors
/// `unavailable` while the node runs; as [`Realm::repair`].
pub async fn repair(
    config: &Config,
    from: &[Contact],
    is_dry_run: bool,
    progress: impl Fn(u64, u64) + Send,
) -> Result<Repaired> {
    let _lock = Lock::take(&config.dir)?;
    let options = realm_options(&config.dir, &config.settings, None)?;
    Realm::repair(&options, from, is_dry_run, progress).await
}
