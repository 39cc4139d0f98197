//! `althing service`.

use crate::{prelude::*, service::adopt::adopt};
use std::path::PathBuf;

/// Manage the machine's node, which the Debian package runs under systemd
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Move a user's data directory to /var/lib/althing, and start the machine's node with it
    #[command(after_help = "\
Stop the user's node first. The realm, the settings and all tokens stay the same. The keystore
stays with the user. The user joins the group althing, whose commands reach the machine's node.

Examples:
  sudo althing service adopt
  sudo althing service adopt /home/ada/althing/data")]
    Adopt {
        /// The data directory [default: .local/share/althing in the home of the user who calls sudo]
        dir: Option<PathBuf>,
    },
}

pub(crate) async fn run(context: &Context, Command::Adopt { dir }: Command) -> Outcome {
    adopt(context, dir.or_else(|| context.globals.data.clone())).await
}
