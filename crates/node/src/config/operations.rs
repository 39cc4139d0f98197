//! Gets and sets individual settings, directly on a stopped node or through operations on a running one.

use super::keys::{default_of, flat, split_entry, variable, with_setting};
use super::{Backup, Config, Overrides, read};
use crate::{api, data_dir};
use althing_backup::schedule::{Schedule, check_is_outside};
use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, Realm, blocking};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{net::SocketAddr, sync::Arc};

/// Maximum attempts to announce a new address. Each waits one second.
const ANNOUNCE_TRIES: usize = 10;

/// The setting to read.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfigGetInput {
    /// A key like `backup.to`.
    pub key: String,
}

/// A new value for a setting.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfigSetInput {
    /// A key like `backup.to`.
    pub key: String,
    /// A TOML value or an unquoted string. Null resets the key to its default.
    pub value: Option<String>,
}

/// A setting of one node, as it will be at the next start.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Setting {
    /// The key, as `section.name`.
    pub key: String,
    /// An unquoted string or a TOML value. Secrets are shown as `(hidden)`.
    pub value: String,
    /// Whether the node uses a different value until it is restarted.
    pub needs_restart: bool,
    /// The flag or the variable that overrides the value in the file.
    pub overridden_by: Option<String>,
}

impl ConfigSetInput {
    /// Returns whether the node would execute the value as a program. The operation rejects such settings, because a
    /// token must not allow code execution.
    pub fn names_program(&self) -> bool {
        self.key == "ai.program"
    }
}

impl Config {
    /// Reads the setting `key` from the config file. `self` is the running configuration. For a map entry, returns the
    /// whole map.
    pub fn get(&self, ConfigGetInput { key }: ConfigGetInput) -> Result<Setting> {
        let next = Self::load(&self.dir, &self.overrides)?.settings;
        let key = split_entry(&key).0.to_owned();
        let default = default_of(&key)?;
        let own = flat(&next)?.remove(&key);
        let needs_restart = flat(&self.settings)?.remove(&key) != own;
        let value = match own.as_ref().unwrap_or(&default) {
            value if key.ends_with(".secret_key") && *value != default => "(hidden)".into(),
            value => value.as_str().map_or_else(|| value.to_string(), str::to_owned),
        };
        let Overrides { flags, environment, .. } = &self.overrides;
        let flag = flags.iter().find(|it| split_entry(&it.0).0 == key).map(|_| "a flag".into());
        let variable = environment.iter().find(|it| it.0 == variable(&key)).map(|it| it.0.clone());
        Ok(Setting { key, value, needs_restart, overridden_by: flag.or(variable) })
    }

    /// Writes the setting to the config file, unless the result would be invalid.
    pub fn set(&self, ConfigSetInput { key, value }: ConfigSetInput) -> Result<Setting> {
        let path = self.overrides.path(&self.dir);
        let mut overrides = self.overrides.clone();
        let text = with_setting(&read(&path, overrides.file.is_some())?, &key, value.as_deref())?;
        // Checked here and not in `check`, because a node already configured this way must still start.
        if let Some(to) = value.as_deref().filter(|_| key == "backup.to") {
            check_is_outside(to.trim_matches(['"', '\'']), &self.dir)?;
        }
        // Validate the value even if a flag overrides it, because a later start may lack the flag.
        overrides.flags.extend(value.map(|value| (key.clone(), value)));
        overrides.apply(&path, &text).map_err(|error| error.at("nothing is written"))?.check()?;
        data_dir::rewrite(&path, &text)?;
        self.get(ConfigGetInput { key })
    }
}

/// A running node's configuration. Only two changes apply without a restart: the backup schedule, and first setting
/// `peers.listen` to a wildcard address.
pub(crate) struct Live {
    pub(crate) realm: Arc<Realm>,
    pub(crate) schedule: Arc<Schedule>,
    /// The mutex also serialises edits to the config file.
    pub(crate) config: Mutex<Config>,
}

impl Live {
    /// Settings expose the machine's folders and ports, so no grant opens them to others.
    pub(crate) fn operations(self: &Arc<Self>) -> Vec<Operation> {
        let remedy = "on the node's machine, run `althing config` without a token file, or open the address that \
                      `althing page` prints";
        vec![
            Operation::query(
                api::CONFIG_GET,
                "Shows a setting of this node.",
                GrantTemplate::none(),
                |_| Ok(None::<RequiredGrant>),
                with(self, Self::get),
            )
            .only_for_local(remedy),
            Operation::local_action(
                api::CONFIG_SET,
                "Checks a setting, and writes it into this node's file.",
                GrantTemplate::none(),
                |_| Ok(None::<RequiredGrant>),
                with(self, Self::change),
            )
            .only_for_local(remedy),
        ]
    }

    async fn change(
        self: Arc<Self>,
        context: Context,
        mut input: ConfigSetInput,
    ) -> Result<Setting> {
        let listens = self.config.lock().settings.peers.listen.0.is_some();
        let address = input.value.as_deref().and_then(|value| value.parse::<SocketAddr>().ok());
        let is_first = input.key == "peers.listen" && !listens && !self.realm.observes();
        // Bind before saving, because saving a port that is in use would prevent the node from starting.
        if let Some(address) = address.filter(|address| is_first && address.ip().is_unspecified()) {
            let bound = self.realm.listen_for_members(address).await?;
            // A machine with only IPv6 binds `[::]` instead.
            let address = SocketAddr::new(bound.ip(), address.port());
            input.value = Some(address.to_string());
            self.config.lock().settings.peers.listen.0 = Some(address);
            for _ in 0..ANNOUNCE_TRIES {
                self.realm.announced().await;
            }
        }
        let key = input.key.clone();
        let live = Arc::clone(&self);
        blocking(move || live.set(input)).await?;
        if let Some(name) = key.strip_prefix("backup.").filter(|_| !self.realm.observes()) {
            let section = self.config.lock().settings.backup.section(self.realm.me());
            self.schedule.configure(section, name).await?;
        }
        self.get(context, ConfigGetInput { key }).await
    }

    /// A setting of the backup schedule has the house's value, whichever machine has set it.
    async fn get(self: Arc<Self>, _: Context, input: ConfigGetInput) -> Result<Setting> {
        let live = Arc::clone(&self);
        let mut setting = blocking(move || live.config.lock().get(input)).await?;
        if let Some(name) = setting.key.strip_prefix("backup.") {
            let status = self.schedule.status(Freshness::Local).await?;
            match json!(status.settings.map(|shown| shown.settings))[name].take() {
                Value::Null => {}
                Value::String(text) => setting.value = text,
                value => setting.value = value.to_string(),
            }
        }
        Ok(setting)
    }

    fn set(&self, input: ConfigSetInput) -> Result<()> {
        let mut running = self.config.lock();
        if input.names_program() {
            let remedy = "run `althing config set` as a user who may write the node's file";
            return Err(Error::denied(format!("setting {}: names a program; {remedy}", input.key)));
        }
        running.set(input)?;
        let next = Config::load(&running.dir, &running.overrides)?.settings;
        running.settings.backup =
            Backup { heartbeat: running.settings.backup.heartbeat.clone(), ..next.backup };
        Ok(())
    }
}
