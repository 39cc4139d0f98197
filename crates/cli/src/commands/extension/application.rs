//! The commands for programs, when they meet an application, which the node installs as an app with further parts.

use super::{
    bare::Access,
    connect,
    install::{Choices, bring, conclude, describe, explain_denial},
    source::Files,
};
use crate::{
    commands::{app, build},
    prelude::*,
};
use althing_packaging::{ManifestFile, Project};
use std::path::Path;

/// Whether `source` is the project or the package of an application.
pub(in crate::commands) fn is_application(source: &Path) -> Result<bool> {
    let manifest = match source.is_dir() {
        true => source.join("contract").is_dir().then(|| source.join("althing.toml")),
        false => ManifestFile::beside(source).ok(),
    };
    Ok(manifest
        .map(|file| ManifestFile::read(&file))
        .transpose()?
        .is_some_and(|it| it.is_application))
}

/// Refuses to `verb` a program that is an application's contract, which would leave the other parts behind.
pub(in crate::commands) async fn check_is_alone(
    remote: &Remote,
    program: &str,
    verb: &str,
) -> Result<()> {
    // A program's owner may be unable to list extensions.
    let active = super::find(remote, program).await.ok().and_then(|extension| extension.active);
    if active.is_some_and(|version| version.has_contract) {
        return Err(Error::conflict(format!(
            "program {program}: is a part of an application; run: althing extension {verb} {program}"
        )));
    }
    Ok(())
}

pub(in crate::commands) async fn deploy(
    context: &Context,
    source: &Path,
    files: Files,
    choices: &Choices,
    is_dry_run: bool,
) -> Outcome {
    // Connect first, to avoid a wasted build if the node is down.
    let remote = if is_dry_run { None } else { Some(connect(context).await?) };
    let file = match source.is_dir() {
        true => build::build(&Project::open(source)?).await?.component,
        false => source.to_owned(),
    };
    let package = files.package(context.out, &file).await?;
    let Some(remote) = remote else { return describe(context, &package) };
    let brought =
        bring(&remote, &package, &Access::default(), choices).await.map_err(explain_denial)?;
    conclude(&remote, &brought).await?;
    if context.out.json() || super::served(&brought).is_none() {
        return Ok(());
    }
    app::print_sign_in(&remote, &brought.name).await
}
