//! `althing app hook`: secret addresses through which other systems call an app.

use crate::{output::printable_lines, prelude::*};
use althing_apps::api::{
    HOOK_CREATE, HOOK_LIST, HOOK_REVOKE, HookCreateInput, HookListInput, HookRevokeInput,
};

/// Create and revoke webhooks, through which other systems call an app
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A webhook's address contains a secret. It opens only the paths in the manifest's `http.hooks`, or
those given to `althing extension install --hook`. Give each sender its own webhook.

Examples:
  althing app hook create doorbell --label porch
  althing app hook list
  althing app hook revoke doorbell porch")]
pub(crate) enum Command {
    /// Create a webhook and print its addresses; they are never shown again
    #[command(alias = "new")]
    Create {
        /// The app
        app: String,
        /// A name for the sender, which the app gets in the header althing-hook [default: the id]
        #[arg(long)]
        label: Option<String>,
        /// Also accept senders without TLS; anybody on the network can then read the secret
        #[arg(long)]
        plain_http: bool,
    },
    /// List the webhooks, without their secrets
    #[command(visible_alias = "ls")]
    List {
        /// Only those of this app
        app: Option<String>,
    },
    /// Revoke a webhook's secret
    Revoke {
        /// The app
        app: String,
        /// The webhook, as `althing app hook list` shows it
        #[arg(value_name = "ID|LABEL")]
        id: String,
    },
}

pub(super) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Create { app, label, plain_http } => {
            create(context, &HookCreateInput { app, label, plain_http }).await
        }
        Command::List { app } => list(context, &HookListInput { app }).await,
        Command::Revoke { app, id } => revoke(context, &HookRevokeInput { app, id }).await,
    }
}

async fn create(context: &Context, input: &HookCreateInput) -> Outcome {
    context.refuse_key("changes of webhooks")?;
    let created = context.remote().await?.answer(HOOK_CREATE, input).await?;
    context.out.show(&created, || printable_lines(&created.urls.join("\n")))?;
    context.out.note(&format!(
        "the secret is shown only once; to revoke it, run: althing app hook revoke {} {}",
        input.app, created.id
    ));
    Ok(())
}

async fn list(context: &Context, input: &HookListInput) -> Outcome {
    let list = context.remote().await?.answer(HOOK_LIST, input).await?;
    context.out.show(&list, || {
        Columns::of(list.hooks.iter())
            .column("APP", |hook| &hook.app)
            .column("ID", |hook| &hook.id)
            .column("LABEL", |hook| &hook.label)
            .column("TLS", |hook| if hook.plain_http { "optional" } else { "required" })
            .column("CREATED", |hook| time(hook.created_us))
            .or("no webhooks; `althing app hook create APP` makes one")
    })
}

async fn revoke(context: &Context, input: &HookRevokeInput) -> Outcome {
    context.refuse_key("changes of webhooks")?;
    let revoked = context.remote().await?.answer(HOOK_REVOKE, input).await?;
    let label = printable(&revoked.label);
    context.out.show(&revoked, || format!("{}: webhook {label} is revoked", input.app))
}
