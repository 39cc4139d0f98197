//! `althing credentials`: secrets that the nodes need for other systems.

mod connect;
mod loopback;
pub(super) mod secret;

use crate::{commands::word, prelude::*};
use althing_operations::edit::{Edit, Patch};
use althing_outbound::credentials::{
    Credential, CredentialKind, CredentialList, CredentialState,
    api::{
        CREDENTIALS_DELETE, CREDENTIALS_GET, CREDENTIALS_LIST, CREDENTIALS_STORE, DeleteInput,
        GetInput, ListInput, StoreInput,
    },
};
use althing_outbound::http::WebhookFormat;

/// Keep passwords, API keys, webhooks and OAuth accounts, encrypted with the realm keys
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing credentials store phone                                asks for the address of a webhook
  althing credentials store broker --for mqtt://nas --file pw    a password, only for this broker
  althing credentials store post --for imaps://nas --user ada    asks for the password of a mailbox
  althing credentials store rates --for https://a.example --api-key
  althing credentials connect work                               logs in again with a browser
  althing credentials list")]
pub(crate) enum Command {
    /// Store a secret from a prompt, stdin or a file; a stored credential keeps its settings
    Store(Store),
    /// Connect an account with OAuth 2: you log in with a browser, and the nodes keep the tokens fresh
    Connect(connect::Args),
    /// List the credentials and their states, without their secrets
    List,
    /// Print a password, an API key, or a fresh access token
    Get {
        /// The name, as `althing credentials list` shows it
        name: String,
    },
    /// Delete a credential
    #[command(visible_alias = "rm")]
    Delete {
        /// The name, as `althing credentials list` shows it
        name: String,
    },
}

#[derive(Debug, clap::Args)]
pub(crate) struct Store {
    /// Name (1-64 of a-z0-9-_)
    name: String,
    /// Only this address may receive the password or key; repeat for more [default: it is a webhook]
    #[arg(long = "for", value_name = "ADDRESS")]
    receivers: Vec<String>,
    /// The user name for the password
    #[arg(long, conflicts_with_all = ["api_key", "header"])]
    user: Option<String>,
    /// The secret is an API key, which is sent as `Authorization: Bearer KEY`
    #[arg(long)]
    api_key: bool,
    /// The secret is an API key, which is sent unchanged in this header
    #[arg(long, value_name = "NAME")]
    header: Option<String>,
    /// The service behind the webhook: ntfy, gotify, discord or slack [default: it accepts JSON]
    #[arg(long, value_name = "SERVICE", conflicts_with = "receivers")]
    #[arg(value_parser = |name: &str| serde_json::from_value::<WebhookFormat>(name.to_lowercase().into()))]
    format: Option<WebhookFormat>,
    /// Read the secret from this file
    #[arg(long)]
    file: Option<String>,
    /// Change only the settings that you name, and keep the stored secret
    #[arg(long, conflicts_with_all = ["file", "replace"])]
    keep_secret: bool,
    /// Store another credential under this name, and forget the settings that you do not name
    #[arg(long)]
    replace: bool,
    /// Captures a secret passed by mistake, so that clap's error does not echo it
    #[arg(hide = true)]
    surplus: Vec<String>,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Store(args) => store(context, args).await,
        Command::Connect(args) => connect::run(context, args).await,
        Command::List => {
            let list = list(&context.remote().await?).await?;
            let none = "no credentials; add one with `althing credentials store NAME`";
            let rows = list.credentials.iter().map(row);
            context.out.show(&list, || table(&["NAME", "KIND", "FOR", "STATE"], rows, none))
        }
        Command::Get { name } => {
            let got = context.remote().await?.answer(CREDENTIALS_GET, &GetInput { name }).await?;
            context.out.show(&got, || got.secret.clone())
        }
        Command::Delete { name } => {
            let remote = context.remote().await?;
            let input = DeleteInput { name, sign: false };
            let index = remote.transact(CREDENTIALS_DELETE, &input).await?;
            show_done(context, &input.name, index, "deleted")
        }
    }
}

async fn store(context: &Context, args: Store) -> Outcome {
    let Store {
        name,
        receivers,
        user,
        api_key,
        header,
        format,
        file,
        keep_secret,
        replace,
        surplus,
    } = args;
    if !surplus.is_empty() {
        let refusal = "secret: other users can see a command line; leave the secret out, and \
                       type it at the prompt";
        return Err(Error::invalid(refusal).into());
    }
    let remote = context.remote().await?;
    let stored = list(&remote).await.ok().filter(|_| !replace).and_then(|list| {
        list.credentials.iter().find(|credential| credential.name == name).map(|it| it.kind)
    });
    let kind = match stored {
        _ if api_key || header.is_some() => CredentialKind::ApiKey,
        Some(kind) if kind != CredentialKind::Unreadable => kind,
        _ if receivers.is_empty() => CredentialKind::Webhook,
        _ => CredentialKind::Password,
    };
    let secret = (!keep_secret).then(|| read_secret(context, kind, file)).transpose()?;
    let patch = Patch::default()
        .with("receivers", Some(receivers).filter(|receivers| !receivers.is_empty()))
        .with("user", user)
        .with("api_key", api_key.then_some(true))
        .with("header", header)
        .with("format", format);
    let input = StoreInput { name, secret, edit: Edit::new(patch, replace), sign: false };
    show_done(context, &input.name, remote.transact(CREDENTIALS_STORE, &input).await?, "stored")
}

fn read_secret(context: &Context, kind: CredentialKind, file: Option<String>) -> Result<String> {
    match kind {
        CredentialKind::ApiKey => Ok(secret::read(file, "API key")?.trim().to_owned()),
        CredentialKind::Webhook => secret::read(file, "Address of the webhook"),
        _ => secret::read(file, "Password").inspect(|password| {
            if password.trim() != password {
                context.out.note("the password begins or ends with a space, which is stored too");
            }
        }),
    }
}

async fn list(remote: &Remote) -> Result<Answer<CredentialList>> {
    remote.answer(CREDENTIALS_LIST, &ListInput::default()).await
}

fn show_done(context: &Context, name: &str, index: Option<u64>, done: &str) -> Outcome {
    let document = json!({ "name": name, "index": index });
    context.out.show(&document, || format!("credential {name}: {done}"))
}

fn row(credential: &Credential) -> Vec<String> {
    let Credential { name, kind, receivers, state, reason, command, .. } = credential;
    let remedy = if *kind == CredentialKind::Unreadable { "; store it again" } else { "" };
    let state = match state {
        None => String::new(),
        Some(CredentialState::Connected) => "connected".into(),
        Some(CredentialState::Failing) => format!("failing: {}", or_blank(reason.as_ref())),
        Some(CredentialState::Reconnect) => {
            format!("reconnect: run `{}`", or_blank(command.as_ref()))
        }
    };
    vec![name.clone(), word(kind) + remedy, receivers.join(" "), printable(&state).into_owned()]
}
