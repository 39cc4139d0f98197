//! `althing credentials`: secrets that the nodes need for other systems.

use crate::{
    answer::Answer,
    context::Context,
    exit::Outcome,
    output::table,
    values::{Source, file_error},
};
use althing_neighbours::credentials::{
    Credential, CredentialKind, CredentialList, SECRET_BYTES_MAX,
};
use althing_protocol::{Error, Result};
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
use serde_json::json;
use std::io::{self, IsTerminal as _, Write as _, stderr, stdin};

/// In UTF-16, with a mark and a line end, the longest secret is still smaller.
const FILE_BYTES_MAX: usize = 4 * SECRET_BYTES_MAX;

/// Keep the addresses of webhooks and the broker's password, encrypted with the realm keys
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing credentials store phone                                asks for the address of a webhook
  althing credentials store broker --for mqtt://nas --file pw    a password, only for this broker
  althing credentials list")]
pub(crate) enum Command {
    /// Store or replace a secret, which comes from a prompt, from stdin or from a file
    Store {
        /// 1 to 64 of a-z 0-9 - _
        name: String,
        /// The secret is a password, and only this address may receive it [default: it is a webhook]
        #[arg(long = "for", value_name = "ADDRESS")]
        receiver: Option<String>,
        /// Read the secret from this file
        #[arg(long)]
        file: Option<String>,
        /// Takes a secret that was given by mistake, because the parser's error would repeat it
        #[arg(hide = true)]
        surplus: Vec<String>,
    },
    /// List the credentials, without their secrets
    List,
    /// Delete a credential
    #[command(visible_alias = "rm")]
    Delete {
        /// The name, as `althing credentials list` shows it
        name: String,
    },
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    if matches!(&command, Command::Store { surplus, .. } if !surplus.is_empty()) {
        let refusal = "secret: other users can see a command line; leave the secret out, and type it at the prompt";
        return Err(Error::invalid(refusal).into());
    }
    let remote = context.remote().await?;
    let (name, index, done) = match command {
        Command::Store { name, receiver, file, .. } => {
            let secret =
                read(file, if receiver.is_some() { "Password" } else { "Address of the webhook" })?;
            if receiver.is_some() && secret.trim() != secret {
                context.out.note("the password begins or ends with a space, which is stored too");
            }
            let input = json!({ "name": name, "secret": secret, "receiver": receiver });
            (name, remote.change("action:credentials.store.v1", input).await?, "stored")
        }
        Command::Delete { name } => {
            let input = json!({ "name": name });
            (name, remote.change("action:credentials.delete.v1", input).await?, "deleted")
        }
        Command::List => {
            let list: Answer<CredentialList> =
                remote.ask("query:credentials.list.v1", json!({})).await?;
            let none = "no credentials; add one with `althing credentials store NAME`";
            let rows = list.credentials.iter().map(row);
            return context.out.show(&list, || table(&["NAME", "KIND", "FOR"], rows, none));
        }
    };
    context
        .out
        .show(&json!({ "name": name, "index": index }), || format!("credential {name}: {done}"))
}

fn row(credential: &Credential) -> Vec<String> {
    let kind = match credential.kind {
        CredentialKind::Webhook => "webhook",
        CredentialKind::Password => "password",
        CredentialKind::Unreadable => "unreadable; store it again",
    };
    vec![credential.name.clone(), kind.into(), credential.receiver.clone().unwrap_or_default()]
}

/// Editors and `echo` add line ends and blank lines, which are no part of the secret.
fn read(file: Option<String>, prompt: &str) -> Result<String> {
    let text = match file.filter(|file| file != "-") {
        Some(file) => Source::File(file).read_text(FILE_BYTES_MAX)?,
        None if stdin().is_terminal() => {
            ask(prompt).map_err(|error| file_error("terminal", &error))?
        }
        None => Source::Stdin.read_text(FILE_BYTES_MAX)?,
    };
    let lines = text.lines().filter(|line| !line.trim().is_empty());
    Ok(Vec::from_iter(lines).join("\n"))
}

/// Reads a line that the terminal does not show.
fn ask(prompt: &str) -> io::Result<String> {
    let usual = tcgetattr(stdin())?;
    let mut hidden = usual.clone();
    hidden.local_modes = (usual.local_modes - LocalModes::ECHO) | LocalModes::ECHONL;
    tcsetattr(stdin(), OptionalActions::Now, &hidden)?;
    let mut line = String::new();
    let asked =
        write!(stderr(), "{prompt} (not shown): ").and_then(|()| stdin().read_line(&mut line));
    tcsetattr(stdin(), OptionalActions::Now, &usual)?;
    asked.map(|_| line)
}
