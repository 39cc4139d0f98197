//! `althing app`: extensions that answer web requests.

mod hook;
mod open;

pub(super) use open::print_sign_in;

use super::extension;
use crate::prelude::*;
use althing_apps::api::APP_LIST;

/// Maximum length of a description in the list.
const DESCRIPTION_CHARS_MAX: usize = 60;

/// Open web apps, and manage their webhooks
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
An app is an extension that answers web requests. `althing extension` installs and removes it, and
shows its log.

Examples:
  althing extension install hello.wasm --visitors role:household
  althing app list
  althing app open hello
  althing app hook create doorbell --label porch")]
pub(crate) enum Command {
    /// List the apps that you may open
    #[command(visible_alias = "ls")]
    List,
    Open(open::Args),
    #[command(subcommand)]
    Hook(hook::Command),
    /// The same as `althing extension install`
    #[command(hide = true)]
    Install(Box<extension::install::Args>),
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::List => list(context).await,
        Command::Open(args) => open::run(context, args).await,
        Command::Hook(command) => hook::run(context, command).await,
        Command::Install(args) => {
            Box::pin(extension::run(context, extension::Command::Install(*args))).await
        }
    }
}

async fn list(context: &Context) -> Outcome {
    let list = context.remote().await?.answer(APP_LIST, &Nothing {}).await?;
    context.out.show(&list, || {
        Columns::of(list.apps.iter())
            .column("APP", |app| &app.name)
            .column("TITLE", |app| &app.title)
            .column("ADDRESS", |app| if app.is_disabled { "(disabled)" } else { app.url.as_str() })
            .column("DESCRIPTION", |app| preview(app.description.as_bytes(), DESCRIPTION_CHARS_MAX))
            .or("no apps that you may open; an owner can install one, or let you in to one")
    })?;
    for advice in list.apps.iter().filter_map(|app| app.advice.as_ref()) {
        context.out.note(&printable(advice));
    }
    Ok(())
}
