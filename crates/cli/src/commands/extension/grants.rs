//! `althing extension grant`, `revoke` and `rekey`.

use super::{
    connect, find,
    install::{Choices, conclude, decide},
    list::grants,
};
use crate::{commands::grant::split, prelude::*};
use althing_extensions::{
    Extension, Permit,
    api::{EXTENSION_GRANT, EXTENSION_REKEY, EXTENSION_REVOKE, GrantsInput},
};
use althing_protocol::prefix::escape;
use clap::builder::NonEmptyStringValueParser;

/// Give an extension a grant, or answer its requests
#[derive(Debug, clap::Args)]
#[command(after_help = "\
With only a name, the command asks about the pending version. If there is none, it asks about
the open requests of the active version.

Examples:
  althing extension grant notes
  althing extension grant notes --grant 2
  althing extension grant notes sys/put --prefix /notes")]
pub(crate) struct Grant {
    /// The extension
    name: String,
    /// A grant, as shown in a denial
    #[arg(value_name = "PROGRAM/METHOD", conflicts_with_all = ["grant", "yes", "set", "unset"])]
    method: Option<String>,
    /// Only at this path and below it [default: everywhere]
    #[arg(long, value_name = "PATH", value_parser = NonEmptyStringValueParser::new())]
    #[arg(requires = "method", conflicts_with_all = ["grant", "yes", "set", "unset"])]
    prefix: Option<String>,
    #[command(flatten)]
    choices: Choices,
}

/// Revoke an extension's grants
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing extension revoke notes sys/put --prefix /notes
  althing extension revoke notes --all")]
pub(crate) struct Revoke {
    /// The extension
    name: String,
    /// PROGRAM/METHOD; each may be *
    #[arg(value_name = "PROGRAM/METHOD", required_unless_present = "all")]
    method: Option<String>,
    /// Only the grants for this path, and for paths below it
    #[arg(long, value_name = "PATH")]
    prefix: Option<String>,
    /// Revoke for all methods
    #[arg(long, conflicts_with = "method")]
    all: bool,
}

pub(super) async fn grant(context: &Context, args: &Grant) -> Outcome {
    let Grant { name, method, prefix, choices } = args;
    let remote = connect(context).await?;
    let permits = match method {
        Some(method) => vec![permit(method, prefix.as_deref())?],
        None => match find(&remote, name).await? {
            Extension { staged: None, .. } if !choices.settings().is_empty() => {
                let remedy = format!("change them with `althing extension reload {name}`");
                return Err(
                    Error::invalid(format!("settings: no version is pending; {remedy}")).into()
                );
            }
            Extension { staged: None, active: Some(active), .. } => {
                let asked = choices.answers.to_requests(&active)?.ok_or(Stop::Refuted)?;
                asked.into_iter().map(|it| Permit { prefix: escape(&it.prefix), ..it }).collect()
            }
            waiting => {
                return conclude(&remote, &decide(&remote, waiting, choices).await?).await;
            }
        },
    };
    let input = GrantsInput { name: name.clone(), grants: permits };
    let extension = remote.send(EXTENSION_GRANT, &input).await?;
    context.out.show(&extension, || grants(&extension))
}

pub(super) async fn revoke(context: &Context, args: &Revoke) -> Outcome {
    let permit = permit(args.method.as_deref().unwrap_or("*/*"), args.prefix.as_deref())?;
    let input = GrantsInput { name: args.name.clone(), grants: vec![permit] };
    let extension = connect(context).await?.send(EXTENSION_REVOKE, &input).await?;
    context.out.show(&extension, || grants(&extension))
}

fn permit(method: &str, prefix: Option<&str>) -> Result<Permit> {
    let ((program, method), prefix) = (split(method)?, prefix.unwrap_or_default());
    Ok(Permit {
        program: program.into(),
        method: method.into(),
        prefix: prefix.into(),
        for_contract: false,
    })
}

pub(super) async fn rekey(context: &Context) -> Outcome {
    let output = connect(context).await?.answer(EXTENSION_REKEY, &Nothing {}).await?;
    context.out.show(&output, || "extensions: their old keys no longer have grants".to_owned())
}
