//! `[cluster]`: this node's role among the machines of a house.

use super::{Plugin, Settings};
use althing_protocol::{Error, PublicKey, Result, limits};
use althing_spokes::{HubOptions, Role};
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The plugin whose section also switches the node's page.
pub(crate) const DASHBOARD: &str = "dashboard";
/// In the data directory of a spoke: the address and the key of its hub.
const PIN_FILE: &str = "hub.pin";

section! {
    /// `[cluster]`: hubs and spokes.
    Cluster {
        /// The role of this node.
        role: ClusterRole = ClusterRole::Voter,
        /// Where a spoke pushes its readings; empty for other roles.
        hub_url: String = String::new(),
        /// The public key of the hub's node; empty for the key that answers first.
        hub_key: String = String::new(),
        /// The name of this machine; empty for the label `name`, else the host name.
        node_id: String = String::new(),
    }
}

/// `cluster.role`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ClusterRole {
    /// A member of its realm, which records its own readings there.
    Voter,
    /// It also takes the readings of spokes.
    Hub,
    /// It also pushes its readings to a hub.
    Spoke,
}

impl Cluster {
    /// The role of the node in the data directory `dir`.
    ///
    /// # Errors
    /// `invalid`, naming the key that does not fit the role.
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
    /// Adds the settings that follow from `[cluster]`. `given` has the keys that the owner has set.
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

    /// Whether the node serves its page.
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
    fn the_role_chooses_the_address_unless_the_owner_does() {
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
    fn the_node_id_names_the_machine() {
        let settings = load("[cluster]\nnode_id = \"pi4-node-1\"\n").unwrap();
        assert_eq!(crate::machine_name(&settings.node.labels), "pi4-node-1");
    }

    #[test]
    fn a_key_that_does_not_fit_the_role_is_named() {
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
