//! `althing config`: reads and changes node settings.

use crate::{context::Globals, prelude::*};
use althing_client::Endpoint;
use althing_node::Config;
use althing_node::api::{CONFIG_GET, CONFIG_SET, ConfigGetInput, ConfigSetInput, Setting};

/// Show and change a setting of this machine's node, whether or not it is running
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Print a setting; secrets are hidden
    Get {
        /// SECTION.KEY, like backup.to
        key: String,
    },
    /// Check a value, and write it into the file. Comments in the file are kept
    Set {
        /// SECTION.KEY, like backup.to; or one entry of a map, like node.labels.name
        key: String,
        /// A TOML value, or a string without quotes
        value: String,
    },
    /// Reset a setting to its default
    Unset {
        /// SECTION.KEY, like backup.to
        key: String,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let Globals { url, token_file, config, .. } = &context.globals;
    let runs = || context.find_data().is_ok_and(|data| Endpoint::discover(&data).is_ok());
    // Prefer the running node, which also accounts for its flags, unless --config may refer to a different file.
    let asks_node = url.is_some() || token_file.is_some() || (config.is_none() && runs());
    let file = || Config::load(context.data()?, &super::up::overrides(context));
    let set = async |input: ConfigSetInput| {
        // With --url, never edit the local file. Let the node reject the change with an explanation.
        match asks_node && (url.is_some() || !input.names_program()) {
            true => context.remote().await?.send(CONFIG_SET, &input).await,
            false => file()?.set(input),
        }
    };
    let is_change = !matches!(command, Command::Get { .. });
    let setting = match command {
        Command::Get { key } if asks_node => {
            context.remote().await?.send(CONFIG_GET, &ConfigGetInput { key }).await?
        }
        Command::Get { key } => file()?.get(ConfigGetInput { key })?,
        Command::Set { key, value } => set(ConfigSetInput { key, value: Some(value) }).await?,
        Command::Unset { key } => set(ConfigSetInput { key, value: None }).await?,
    };
    let Setting { key, value, needs_restart, overridden_by } = &setting;
    let origin = or_blank(overridden_by.as_ref().map(|it| format!(" ({it} overrides the file)")));
    if let Some(other) = overridden_by.as_ref().filter(|_| is_change) {
        context.out.note(&format!(
            "The file was changed. This takes effect once the node starts without {other} for this key."
        ));
    }
    let restart = if *needs_restart { " (from the next start of the node)" } else { "" };
    context.out.show(&setting, || format!("{key} = {}{origin}{restart}", printable(value)))
}
