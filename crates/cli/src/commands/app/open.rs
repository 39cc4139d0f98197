//! `althing app open`.

use crate::prelude::*;
use althing_apps::api::{APP_OPEN, AppOpenInput, AppOpened};
use std::{
    env,
    io::{IsTerminal as _, stdout},
    process::Stdio,
    time::Duration,
};
use tokio::{process::Command, time::timeout};

const ONLY_HERE: &str =
    "it works only on this machine; on another device, tap the app's tile on the page";
const IS_MAC: bool = cfg!(target_os = "macos");
/// The opener may run for as long as the browser does. If it fails, it does so early.
const OPENER_WAIT: Duration = Duration::from_secs(1);

/// Open an app in a browser, signed in
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The command prints an address that works once, within a minute. Whoever opens it visits the app as
you. In a terminal on a desktop, the command also passes the address to your browser.

Examples:
  althing app open shopping
  althing app open shopping --path /items --print")]
pub(crate) struct Args {
    /// The app
    name: String,
    /// Where to begin in the app [default: /]
    #[arg(long, value_name = "PATH")]
    path: Option<String>,
    /// Only print the address
    #[arg(long)]
    print: bool,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    context.refuse_key("sign-ins to apps")?;
    let opened = sign_in_address(&context.remote().await?, &args.name, args.path).await?;
    context.out.show(&opened, || printable(&opened.url).into_owned())?;
    if let Some(advice) = &opened.advice {
        context.out.note(&printable(advice));
    }
    let wants_browser = !args.print && !context.out.json() && stdout().is_terminal();
    if wants_browser && has_desktop() && start_browser(&opened.url).await {
        context.out.note("your browser is opening this address; for another browser, use --print");
    } else {
        context.out.note("open this address in a browser; it works once, within a minute");
        if opened.url.contains(".localhost") {
            context.out.note(ONLY_HERE);
        }
    }
    Ok(())
}

/// Prints a fresh sign-in address. The app is installed even if the node refuses one.
pub(in crate::commands) async fn print_sign_in(remote: &Remote, name: &str) -> Outcome {
    match sign_in_address(remote, name, None).await {
        Ok(opened) => remote.out.item(&json!({ "app": name, "url": opened.url }), || {
            format!(
                "{name}: to sign in, open this within a minute, or run `althing app open {name}`:\n  {}",
                printable(&opened.url)
            )
        }),
        Err(error) => {
            remote.out.note(&format!("no sign-in address: {}", error.message));
            Ok(())
        }
    }
}

/// Asks for a single-use address of the app `name` that this machine can reach.
async fn sign_in_address(
    remote: &Remote,
    name: &str,
    path: Option<String>,
) -> Result<Answer<AppOpened>> {
    let origin = Some(remote.client.endpoint().url.clone());
    let input = AppOpenInput { name: name.to_owned(), origin, path, ..AppOpenInput::default() };
    remote.answer(APP_OPEN, &input).await
}

/// Whether the user would see a browser. One that nobody sees would use up the address.
fn has_desktop() -> bool {
    let is_set = |name: &str| env::var_os(name).is_some_and(|value| !value.is_empty());
    !is_set("SSH_CONNECTION") && (IS_MAC || is_set("DISPLAY") || is_set("WAYLAND_DISPLAY"))
}

/// Returns whether the desktop has accepted `url`.
async fn start_browser(url: &str) -> bool {
    // The opener also starts programs for files and other schemes, which a node must not choose.
    if !url.starts_with("https://") && !url.starts_with("http://") {
        return false;
    }
    let mut opener = Command::new(if IS_MAC { "open" } else { "xdg-open" });
    opener.arg(url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    match timeout(OPENER_WAIT, opener.process_group(0).status()).await {
        Ok(ended) => ended.is_ok_and(|status| status.success()),
        Err(_still_running) => true,
    }
}
