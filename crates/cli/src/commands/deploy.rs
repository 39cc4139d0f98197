//! `althing deploy` and `upgrade`: make a package the active version of a program.

use super::{
    data_version::Replacement,
    extension::{self, application, install::Choices},
    migration::{Activation, follow, follow_contract},
    prepare::prepare,
};
use crate::{package::Package, prelude::*};
use althing_node::{
    api::realm::PROGRAM_LIST,
    outputs::programs::{Image, Program},
};
use althing_operations::{
    api::{PROGRAM_ACTIVATE, PROGRAM_STAGE},
    sys::{ActivateInput, Done, StageInput},
};
use althing_sandbox::Kind;
use serde::Serialize;
use std::path::PathBuf;

/// Deploy an application, or upload, stage and activate a program
#[derive(Debug, clap::Args)]
#[command(after_help = "\
An application's folder is built first. The command asks about its requests for grants, switches all
its parts or none, and prints an address that signs you in. --grant, --yes, --set and --unset are
for applications. `althing extension` lists, disables and rolls them back.

The manifest names the program and says what it asks for; the default is FILE with the extension
.toml, or else althing.toml next to it. Whoever deploys a program first owns it.

Examples:
  althing deploy booking
  althing deploy counter.wasm
  althing deploy target/tagger.wasm --manifest tagger/althing.toml --dry-run")]
pub(crate) struct Deploy {
    #[command(flatten)]
    files: Files,
}

/// Upgrade a program to another version
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The program's data is kept. If the manifest has a new version, the program's `migrate` converts the
data, once. If that fails, nothing changes and the old version keeps running. Another build of the
same version does not migrate. `althing rollback` goes back, but not across a migration.

A contract refuses calls while its indexes are built and its data is migrated, and a program's
actors are paused. Then the new version runs, or is discarded. This command waits for the result.

Examples:
  althing upgrade counter.wasm --dry-run
  althing upgrade counter.wasm --signature release/counter.sig")]
pub(crate) struct Upgrade {
    #[command(flatten)]
    files: Files,
}

#[derive(Debug, clap::Args)]
struct Files {
    /// The component, a .wasm file; or the folder of an application
    #[arg(default_value = ".")]
    file: PathBuf,
    /// The package's manifest
    #[arg(long, value_name = "FILE")]
    manifest: Option<PathBuf>,
    /// A publisher's signature [default: FILE with the extension .sig, if it exists]
    #[arg(long, value_name = "FILE")]
    signature: Option<PathBuf>,
    /// Deploy under this name, overriding the manifest
    #[arg(long = "as", value_name = "PROGRAM")]
    program: Option<String>,
    #[command(flatten)]
    how: How,
    #[command(flatten)]
    choices: Choices,
}

/// Options shared by `deploy` and `upgrade`.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
struct How {
    /// Only check the package, and say what would happen
    #[arg(long)]
    dry_run: bool,
    /// Do not wait until the program's data is migrated
    #[arg(long)]
    no_wait: bool,
}

impl Files {
    async fn deploy_application(self, context: &Context) -> Outcome {
        let files = extension::Files {
            manifest: self.manifest,
            signature: self.signature,
            name: self.program,
        };
        application::deploy(context, &self.file, files, &self.choices, self.how.dry_run).await
    }

    fn package(&self) -> Result<Package> {
        if self.choices.is_given() {
            return Err(Error::invalid(format!(
                "{}: is no application; leave out --grant, --yes, --set and --unset",
                self.file.display()
            )));
        }
        let manifest = self.manifest.as_deref();
        let signature = self.signature.as_deref();
        Package::read(&self.file, manifest, self.program.as_deref(), signature)
    }
}

/// The result of a deployment.
#[derive(Serialize)]
pub(crate) struct Deployed {
    program: String,
    image: String,
    version: String,
    pub state: State,
    #[serde(flatten)]
    activation: Option<Activation>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum State {
    Unchanged,
    Checked,
    Upgrading,
    Activated,
}

impl Deployed {
    /// Describes the result: the `change` that was made, the `plan` of a dry run, or the active `version`.
    fn text(&self, package: &Package, version: &str, change: &str, plan: &str) -> String {
        let program = &self.program;
        let size = size(package.image.len() as u64);
        let line = match self.activation {
            Some(activation) => activation.line(program, change),
            None if self.state == State::Unchanged => {
                format!("{program}: {version} is active already")
            }
            None => return format!("{program}: would {plan}, {size}"),
        };
        // Omit the note while the data is being migrated.
        match &self.note {
            Some(note) if self.state != State::Upgrading => format!("{line}\n{note}"),
            _ => line,
        }
    }
}

pub(crate) async fn deploy(context: &Context, args: Deploy) -> Outcome {
    if application::is_application(&args.files.file)? {
        return args.files.deploy_application(context).await;
    }
    let package = args.files.package()?;
    let remote = context.remote().await?;
    let own = find(&remote, &package, args.files.how.dry_run).await?;
    let mut deployed = bring(&remote, &package, own.as_ref(), args.files.how).await?;
    if own.is_some_and(|own| own.disabled.is_some()) {
        let program = &package.program;
        let about_data = or_blank(deployed.note.map(|note| note + "\n"));
        deployed.note = Some(format!("{about_data}it is disabled; run: althing enable {program}"));
    }
    context.out.show(&json!(deployed), || {
        let hash = package.hash.to_string();
        let hash = short(&hash);
        deployed.text(&package, hash, &format!("{hash} is active"), &format!("activate {hash}"))
    })
}

pub(crate) async fn upgrade(context: &Context, args: Upgrade) -> Outcome {
    if application::is_application(&args.files.file)? {
        return args.files.deploy_application(context).await;
    }
    let package = args.files.package()?;
    let remote = context.remote().await?;
    let Some(own) = find(&remote, &package, args.files.how.dry_run).await? else {
        return Err(Error::not_found(format!(
            "program {}: not in this realm, so there is nothing to upgrade; `althing deploy` adds \
             it",
            package.program
        ))
        .into());
    };
    let upgraded = bring(&remote, &package, Some(&own), args.files.how).await?;
    let mut document = json!(upgraded);
    document["from"] = own.active.as_ref().map(version_json).into();
    context.out.show(&document, || {
        let to = named(&package.manifest.version, &package.hash.to_string());
        let from = running(&own);
        let change = format!("{from} -> {to},");
        let plan = format!("go from {from} to {to}");
        upgraded.text(&package, &to, &change, &plan)
    })
}

/// Returns a version and its image hash as JSON.
pub(super) fn version_json(info: &Image) -> Value {
    json!({ "image": info.image, "version": info.manifest.version })
}

/// Formats the active version of `program`.
pub(super) fn running(program: &Program) -> String {
    let active = program.active.as_ref();
    active.map_or_else(|| "nothing".to_owned(), |info| named(&info.manifest.version, &info.image))
}

/// Formats a version and its image.
pub(super) fn named(version: &str, image: &str) -> String {
    match version {
        "" => short(image).to_owned(),
        version => format!("{version} ({})", short(image)),
    }
}

/// Deploys a package, skipping anything that the realm already has.
pub(crate) async fn deploy_package(remote: &Remote, package: &Package) -> Result<Deployed> {
    let own = find(remote, package, false).await?;
    bring(remote, package, own.as_ref(), How::default()).await
}

/// Uploads the component, then looks up the program. The upload comes first, because a node that has lost a program's
/// component may not respond until it is restored.
async fn find(remote: &Remote, package: &Package, dry_run: bool) -> Result<Option<Program>> {
    let uploaded = if dry_run { Ok(()) } else { upload(remote, package).await };
    let programs = remote.send(PROGRAM_LIST, &Nothing {}).await?;
    let program = package.program.as_str();
    let own = programs.programs.iter().find(|row| row.program == program);
    // If the package is already active, report that even if the caller lacks permission to upload.
    let is_active =
        own.and_then(|own| own.active.as_ref()).is_some_and(|info| matches_package(info, package));
    if !is_active {
        uploaded?;
    }
    Ok(own.cloned())
}

async fn bring(
    remote: &Remote,
    package: &Package,
    own: Option<&Program>,
    how: How,
) -> Result<Deployed> {
    let program = package.program.as_str();
    let hash = package.hash.to_string();
    let version = &package.manifest.version;
    let deployed = |state| Deployed {
        program: program.to_owned(),
        image: hash.clone(),
        version: version.clone(),
        state,
        activation: None,
        note: None,
    };
    let active = own.and_then(|own| own.active.as_ref());
    if active.is_some_and(|info| matches_package(info, package)) {
        return Ok(deployed(State::Unchanged));
    }
    if how.dry_run {
        return Ok(deployed(State::Checked));
    }
    prepare(remote, &hash).await?;
    stage(remote, package, own.and_then(|own| own.staged.as_ref())).await?;
    let input = ActivateInput { program: program.into(), image: hash.clone() };
    let Done { index } = remote.send(PROGRAM_ACTIVATE, &input).await?;
    let inspection = althing_sandbox::inspect(&package.image).ok();
    let kind = inspection.as_ref().map(|inspection| inspection.kind);
    let activation = match kind {
        Some(Kind::Actor) => follow(remote, (program, &hash, index), !how.no_wait).await?,
        _ => follow_contract(remote, program, index, !how.no_wait).await?,
    };
    let state = if activation.goes_on() { State::Upgrading } else { State::Activated };
    let note = match active {
        Some(before) if state == State::Activated => {
            let from = &before.manifest.version;
            let has_migration = inspection.is_some_and(|inspection| inspection.has_migration());
            Replacement { program, from, to: version, index, has_migration }.note(remote).await
        }
        _ => None,
    };
    Ok(Deployed { activation: Some(activation), note, ..deployed(state) })
}

/// Stages `package`, unless `staged` is this package with the same publisher.
async fn stage(remote: &Remote, package: &Package, staged: Option<&Image>) -> Result<()> {
    let signer = package.signature.as_ref().map(|signature| &signature.publisher);
    if staged
        .is_some_and(|info| matches_package(info, package) && info.publisher.as_ref() == signer)
    {
        return Ok(());
    }
    let input = StageInput {
        program: package.program.to_string(),
        image: package.hash.to_string(),
        manifest: package.manifest.clone(),
        signature: package.signature.clone(),
    };
    remote.send(PROGRAM_STAGE, &input).await.map(drop)
}

/// Whether `info` has the same component and manifest as `package`.
fn matches_package(info: &Image, package: &Package) -> bool {
    info.image == package.hash.to_string() && info.manifest == package.manifest
}

pub(super) async fn upload(remote: &Remote, package: &Package) -> Result<()> {
    let bar = remote.out.bar("{msg} {bar:30} {bytes}/{total_bytes} {bytes_per_sec}");
    bar.set_length(package.image.len() as u64);
    bar.set_message(format!("uploading {}", package.program));
    remote.client.upload(&package.image, |sent| bar.set_position(sent)).await.map(drop)
}
