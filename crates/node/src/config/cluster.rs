//! `[cluster]`: whether this node is a voter, hub or spoke.

use super::{Plugin, Settings};
use althing_protocol::{Error, PublicKey, Result, limits};
use althing_spokes::{HubOptions, Role};
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The plugin whose config section also enables or disables the node's web UI.
pub(crate) const DASHBOARD: &str = "dashboard";
/// File in a spoke's data directory that pins its hub's address and key.
const PIN_FILE: &str = "hub.pin";

section! {
    /// `[cluster]`: hubs and spokes.
    Cluster {
        /// The role of this node.
        role: ClusterRole = ClusterRole::Voter,
        /// Where a spoke pushes its readings; empty for other roles.
        hub_url: String = String::new(),
        /// The hub node's public key; empty to trust on first use.
        hub_key: String = String::new(),
        /// This machine's name. Defaults to the `name` label, then the host name.
        node_id: String = String::new(),
    }
}

/// `cluster.role`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClusterRole {
    /// A regular member that records its readings in its own realm.
    Voter,
    /// A member that also accepts readings from spokes.
    Hub,
    /// A member that also pushes its readings to a hub.
    Spoke,
}

impl Cluster {
    /// The role of the node in the data directory `dir`.
    ///
    /// # Errors
    /// `invalid` if a setting conflicts with the role. The message includes its key.
    pub(crate) fn role(&self, dir: &Path) -> Result<Role> {
        let url = self.hub_url.trim();
        let key = self.hub_key.trim();
        match self.role {
            ClusterRole::Spoke => {
                let key = (!key.is_empty()).then(|| key.parse::<PublicKey>()).transpose();
                Ok(Role::Spoke(HubOptions {
                    address: url.parse().map_err(|error: Error| error.at("cluster.hub_url"))?,
                    key: key.map_err(|error| error.at("cluster.hub_key"))?,
                    pin_file: dir.join(PIN_FILE),
                }))
            }
            _ if !url.is_empty() || !key.is_empty() => Err(Error::invalid(
                "cluster.hub_url and cluster.hub_key: only a spoke has a hub; set cluster.role = \"spoke\", or \
                 leave both empty",
            )),
            ClusterRole::Hub => Ok(Role::Hub),
            ClusterRole::Voter => Ok(Role::Voter),
        }
    }

    pub(super) fn check(&self) -> Result<()> {
        if self.node_id.len() > limits::LABEL_VALUE_BYTES_MAX
            || self.node_id.contains(char::is_control)
        {
            return Err(Error::invalid(format!(
                "cluster.node_id: must be at most {} bytes of plain text, like \"kitchen-pi\"",
                limits::LABEL_VALUE_BYTES_MAX
            )));
        }
        self.role(Path::new("")).map(drop)
    }
}

impl Settings {
    /// Applies the settings implied by `[cluster]`. `given` holds the explicitly set keys.
    pub(super) fn implied(mut self, given: &toml::Table) -> Self {
        let listen = &mut self.http.listen;
        if given.get("http").and_then(|http| http.get("listen")).is_none() {
            match self.cluster.role {
                ClusterRole::Voter => {}
                ClusterRole::Hub => listen.set_ip(std::net::Ipv4Addr::UNSPECIFIED.into()),
                ClusterRole::Spoke => listen.set_port(0),
            }
        }
        let name = self.cluster.node_id.trim();
        if !name.is_empty() {
            self.node.labels.insert(crate::names::NAME.into(), name.into());
        }
        self
    }

    /// Returns whether the dashboard is enabled.
    pub(crate) fn has_page(&self) -> bool {
        self.plugins.get(DASHBOARD).is_none_or(Plugin::is_enabled)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Overrides;

    const SPOKE: &str =
        "[cluster]\nrole = \"spoke\"\nhub_url = \"http://192.168.40.9:3000/push\"\n";

    fn load(text: &str) -> Result<Settings> {
        let settings = Overrides::default().apply(Path::new("host.toml"), text)?;
        settings.check().map(|()| settings)
    }

    #[test]
    fn role_determines_the_default_listen_address() {
        for (text, listen) in [
            ("[cluster]\nrole = \"hub\"\nhub_url = \"\"\n", "0.0.0.0:3000"),
            ("[cluster]\nrole = \"hub\"\n[http]\nlisten = \"127.0.0.1:3000\"\n", "127.0.0.1:3000"),
            ("[cluster]\nrole = \"voter\"\n", "127.0.0.1:3000"),
            (SPOKE, "127.0.0.1:0"),
        ] {
            assert_eq!(load(text).unwrap().http.listen.to_string(), listen, "{text}");
        }
    }

    #[test]
    fn node_id_sets_the_machine_name() {
        let settings = load("[cluster]\nnode_id = \"pi4-node-1\"\n").unwrap();
        assert_eq!(crate::machine_name(&settings.node.labels), "pi4-node-1");
    }

    #[test]
    fn error_identifies_the_key_that_conflicts_with_the_role() {
        for (text, said) in [
            ("[cluster]\nrole = \"spoke\"\n".to_owned(), "cluster.hub_url"),
            (SPOKE.replace("spoke", "hub"), "only a spoke"),
            (SPOKE.replace("spoke", "spock"), "line 2"),
            (SPOKE.replace("http", "https"), "without TLS"),
            (format!("{SPOKE}hub_key = \"12\"\n"), "cluster.hub_key"),
            (format!("{SPOKE}node_id = \"a\\nb\"\n"), "cluster.node_id"),
        ] {
            let error = load(&text).unwrap_err();
            assert!(error.message.contains(said), "{text}: {error}");
        }
    }
}
