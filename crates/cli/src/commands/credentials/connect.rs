//! `althing credentials connect`: the interactive part of the OAuth 2 flow. The node exchanges the code for tokens.

use super::{list, loopback::Listener, secret};
use crate::{prelude::*, values::duration};
use althing_outbound::credentials::{
    Credential, CredentialKind, OauthClient,
    api::{CREDENTIALS_CONNECT, ConnectInput},
    check_receivers, key,
};
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
If the account was connected before, each option that you leave out stays as it was.

Examples:
  althing credentials connect work --for imaps://imap.example.com --user ada@example.com \\
    --auth-url https://id.example.com/authorize --token-url https://id.example.com/token \\
    --client-id 4711 --scope mail.read --scope offline_access
  althing credentials connect work")]
pub(crate) struct Args {
    /// Name (1-64 of a-z0-9-_)
    name: String,
    /// Only this address may receive the access token; repeat for more
    #[arg(long = "for", value_name = "ADDRESS")]
    receivers: Vec<String>,
    /// The user name for the token, required by IMAP
    #[arg(long)]
    user: Option<String>,
    /// The provider's authorization endpoint
    #[arg(long, value_name = "URL")]
    auth_url: Option<String>,
    /// The provider's token endpoint
    #[arg(long, value_name = "URL")]
    token_url: Option<String>,
    /// The client id registered with the provider
    #[arg(long, value_name = "ID")]
    client_id: Option<String>,
    /// Read the client's secret from this file, or from a prompt or stdin with -
    #[arg(long, value_name = "FILE")]
    client_secret_file: Option<String>,
    /// An OAuth scope to request; repeatable
    #[arg(long = "scope", value_name = "SCOPE")]
    scopes: Vec<String>,
    /// Port for the redirect to `http://127.0.0.1:PORT/` [default: a free port]
    #[arg(long)]
    port: Option<u16>,
    /// Wait this long for the browser
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = duration)]
    wait: Duration,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    key(&args.name)?;
    let remote = context.remote().await?;
    let old = connected(&remote, &args.name).await?;
    let client = client(&args, old.client)?;
    let Args { name, receivers, user, client_secret_file, wait, .. } = args;
    let receivers =
        check_receivers(if receivers.is_empty() { &old.receivers } else { &receivers })?;
    let client_secret =
        client_secret_file.map(|file| secret::read(Some(file), "Secret of the client"));
    let client_secret = client_secret.transpose()?;

    let listener = Listener::bind(client.port).await?;
    let login = client.login(&listener.address)?;
    context.out.item(&json!({ "address": login.address }), || {
        format!(
            "Open this address in a browser on this machine, and log in:\n\n{}\n",
            login.address
        )
    })?;
    let visit = listener.visit(&login.state, wait).await?;
    let connected = async {
        let input = ConnectInput {
            name: name.clone(),
            receivers,
            user: user.or(old.user),
            client,
            client_secret: client_secret.map(|secret| secret.trim().into()),
            code: visit.code()?.into(),
            verifier: login.verifier.clone(),
            redirect_uri: listener.address,
            sign: false,
        };
        remote.transact(CREDENTIALS_CONNECT, &input).await
    };
    let connected = connected.await;
    let page = match &connected {
        Ok(_) => format!("Althing has connected the account {name}. You can close this page."),
        Err(error) => format!("Althing has not connected the account.\n\n{}", error.message),
    };
    visit.answer(&page).await;
    let done = json!({ "name": name, "index": connected? });
    context.out.item(&done, || format!("credential {name}: connected"))
}

/// Returns the existing OAuth credential `name`, or an empty one. Callers who may not list credentials must pass every
/// option.
async fn connected(remote: &Remote, name: &str) -> Result<Credential> {
    let all = none_if(&[Kind::Denied], list(remote).await)?;
    let mut all = all.into_iter().flat_map(|all| all.output.credentials);
    Ok(all.find(|one| one.name == name && one.kind == CredentialKind::Oauth).unwrap_or_default())
}

fn client(args: &Args, old: Option<OauthClient>) -> Result<OauthClient> {
    let old = old.unwrap_or_default();
    let or_old = |option: &str, given: &Option<String>, old: String| {
        Some(given.clone().unwrap_or(old)).filter(|text| !text.is_empty()).ok_or_else(|| {
            Error::invalid(format!(
                "credential {}: is not an account yet, so {option} is required; see \
                 `althing credentials connect --help`",
                args.name
            ))
        })
    };
    // Users copy the scopes from a provider's page, where they are separated by spaces.
    let scopes: Vec<_> =
        args.scopes.iter().flat_map(|text| text.split_whitespace()).map(str::to_owned).collect();
    let client = OauthClient {
        auth_url: or_old("--auth-url", &args.auth_url, old.auth_url)?,
        token_url: or_old("--token-url", &args.token_url, old.token_url)?,
        client_id: or_old("--client-id", &args.client_id, old.client_id)?,
        scopes: if scopes.is_empty() { old.scopes } else { scopes },
        port: args.port.or(old.port).filter(|port| *port != 0),
    };
    client.check().map(|()| client)
}
