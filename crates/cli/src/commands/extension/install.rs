//! `althing extension install`: stage a package, ask the owner, activate.

use super::{
    bare::{self, Access},
    connect,
    consent::Answers,
    find,
    source::Files,
    status,
    web::Addresses,
};
use crate::{
    commands::{capsule::upload, deploy::named},
    package::extension::Package,
    prelude::*,
    values,
};
use althing_extensions::{
    Extension, FOLDER, Manifest, Request,
    api::{
        ActivateInput, EXTENSION_ACTIVATE, EXTENSION_DISCARD, EXTENSION_LIST, EXTENSION_STAGE,
        ListInput, NameInput, Signature, StageInput,
    },
};
use althing_ocr::{
    Models,
    api::{ListModelsInput, MODELS_LIST},
};
use althing_protocol::Cause;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// Install or upgrade an extension, and answer its requests for grants
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The command asks about each request, and reads the answers from stdin. An upgrade with no new
requests runs without asking. If an answer is missing, the version is left pending (exit code 1).
`althing extension grant NAME` then asks again.

A build runs the code of a project outside the sandbox. From strangers, accept only packages.

A wasi:http component needs no manifest. It becomes an app that is named after its file, has no
grants, and is open only to owners. --set adds a value for wasi:config, and --unset removes one.
To replace it with a new build, give its name with --name. That build gets the data and grants, and
also the visitors, hooks and settings unless you give new ones.

Examples:
  althing extension install receipts
  althing extension install ./notes --grant all
  althing extension install notes.wasm --grant 1,3
  althing extension install hello.wasm --visitors role:household --hook /ring --set greeting=Hi
  althing extension grant hello node/http_get --prefix https://api.example.com")]
pub(crate) struct Args {
    /// A shipped extension like receipts, the folder of a project, or a .wasm file
    #[arg(default_value = ".", value_name = "NAME|DIR|FILE")]
    source: PathBuf,
    #[command(flatten)]
    choices: Choices,
    #[command(flatten)]
    files: Files,
    #[command(flatten)]
    access: Access,
    /// Only read the package, and list the requests of its manifest; no node is needed
    #[arg(long)]
    dry_run: bool,
}

/// Consent and settings flags for installing a version.
#[derive(Clone, Debug, clap::Args)]
pub(in crate::commands) struct Choices {
    #[command(flatten)]
    pub(super) answers: Answers,
    /// Change a setting of the extension; may be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    #[arg(value_parser = values::pair("KEY=VALUE, like currency=EUR"))]
    set: Vec<(String, String)>,
    /// Reset a setting to its default; may be repeated
    #[arg(long, value_name = "KEY")]
    unset: Vec<String>,
}

impl Choices {
    /// The choices for a temporary realm.
    pub(in crate::commands) fn allowing_all() -> Self {
        Self { answers: Answers::allowing_all(), set: Vec::new(), unset: Vec::new() }
    }

    /// Whether a flag was given.
    pub(in crate::commands) fn is_given(&self) -> bool {
        self.answers != Answers::default() || !self.settings().is_empty()
    }

    /// Returns the setting changes, with `None` for a reset.
    pub(super) fn settings(&self) -> BTreeMap<String, Option<String>> {
        let unset = self.unset.iter().map(|key| (key.clone(), None));
        unset.chain(self.set.iter().cloned().map(|(key, value)| (key, Some(value)))).collect()
    }

    /// Adapts the choices to the staged version of a bare component.
    fn for_bare(&self, extension: &Extension) -> Self {
        let mut answers = self.answers.clone();
        if !bare::needs_approval(extension) {
            answers = answers.approving();
        }
        // The settings to unset are no longer in the manifest.
        Self { answers, set: self.set.clone(), unset: Vec::new() }
    }

    /// Rejects unknown settings early. The node would only do so after all prompts.
    pub(super) fn check(&self, manifest: &Manifest) -> Result<()> {
        match self.settings().keys().find(|key| !manifest.settings.contains_key(*key)) {
            Some(key) => Err(Error::invalid(format!(
                "setting {key:?}: is not in the manifest, which has {:?}",
                manifest.settings.keys()
            ))),
            None => Ok(()),
        }
    }
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    if args.dry_run {
        let package = args.files.package(context.out, &args.source).await?;
        let manifest = bare::complete(&package, &args.access, &args.choices, None)?;
        return describe(context, &Package { manifest, ..package });
    }
    let remote = connect(context).await?;
    let package = args.files.package(context.out, &args.source).await?;
    let brought = bring(&remote, &package, &args.access, &args.choices).await;
    conclude(&remote, &brought.map_err(explain_denial)?).await
}

/// The realm names only the first grant that is missing, but an installation needs several.
pub(super) fn explain_denial(mut error: Error) -> Error {
    if error.is(Cause::OwnersOnly) {
        error.message += ". Only owners install extensions, and they need sys/delete too. \
                          To make a token with '*/*' an owner, run: \
                          althing grant NAME 'sys/put|delete' --prefix /.althing";
    }
    error
}

pub(super) fn describe(context: &Context, package: &Package) -> Outcome {
    let Package { manifest, image, hash, signature, .. } = package;
    let hash = hash.to_string();
    let publisher = signature.as_ref().map(|signed| &signed.publisher);
    let document =
        json!({ "dry_run": true, "manifest": manifest, "image": hash, "publisher": publisher });
    let row = |(number, request): (u32, &Request)| {
        let Request { operations, path, program, reason, .. } = request.clone();
        vec![number.to_string(), operations.join(" "), path.or(program).unwrap_or_default(), reason]
    };
    let rows = (1..).zip(&manifest.grants).map(row);
    context.out.show(&document, || {
        format!(
            "{}: would install {}, {}\n{}",
            manifest.name,
            named(&printable(&manifest.version), &hash),
            size(image.len() as u64),
            table(&["REQUEST", "OPERATIONS", "AT", "REASON"], rows, "")
        )
    })
}

/// Stages `package`, and activates it if the owner consents.
pub(super) async fn bring(
    remote: &Remote,
    package: &Package,
    access: &Access,
    choices: &Choices,
) -> Result<Extension> {
    let name = package.manifest.name.clone();
    let installed = match package.is_bare() {
        true => none_if(&[Kind::NotFound], find(remote, &name).await)?,
        false => None,
    };
    let manifest = bare::complete(package, access, choices, installed.as_ref())?;
    if let Some(old) = installed.and_then(|installed| installed.active) {
        let version = named(&old.version, &old.id);
        remote.out.note(&format!("{name}: replacing {version}; its data and grants stay"));
        for path in bare::dropped_hooks(&old, &manifest) {
            remote.out.note(&format!(
                "{name}: webhooks can no longer call {path}; to keep it, list it in --hook too"
            ));
        }
    }
    let staged = stage(remote, package, &manifest).await?;
    if let Some(twin) = twin_of(remote, &staged).await {
        remote.out.note(&format!(
            "{name}: {twin} is the same program, and both can change the same paths; for separate data, build \
             one with other paths"
        ));
    }
    let choices = if package.is_bare() { choices.for_bare(&staged) } else { choices.clone() };
    let decided = decide(remote, staged, &choices).await;
    // Discard a failed version so that it is not left pending, except after a conflict, when a different version may be
    // staged.
    if let Err(error) = &decided
        && !matches!(error.kind, Kind::Unavailable | Kind::Conflict)
        && let Err(error) = remote.send(EXTENSION_DISCARD, &NameInput { name }).await
    {
        remote.out.note(&format!("the version stays staged: {}", error.message));
    }
    decided
}

/// Names another extension that runs the staged component, and may write where this one asks to.
async fn twin_of(remote: &Remote, extension: &Extension) -> Option<String> {
    let staged = extension.staged.as_ref()?;
    let asked = staged.requests.iter().flat_map(|request| &request.grants);
    let writes = Vec::from_iter(asked.filter(|it| it.method.split('|').any(|it| it == "put")));
    let is_twin = |other: &Extension| {
        other.name != extension.name
            && other.active.as_ref().is_some_and(|active| active.image == staged.image)
            && other.grants.iter().any(|held| writes.contains(&&held.grant))
    };
    let all = remote.send(EXTENSION_LIST, &ListInput::default()).await.ok()?;
    all.extensions.into_iter().find(is_twin).map(|twin| twin.name)
}

async fn stage(remote: &Remote, package: &Package, manifest: &Manifest) -> Result<Extension> {
    let Package { image, signature, .. } = package;
    let upload = upload(&remote.client, FOLDER, image.clone()).await?;
    remote.out.note(&format!(
        "{}: the node is compiling {}",
        manifest.name,
        size(image.len() as u64)
    ));
    let signature =
        signature.clone().map(|it| Signature { publisher: it.publisher, signature: it.signature });
    let input = StageInput { manifest: manifest.clone(), upload, signature };
    remote.send(EXTENSION_STAGE, &input).await
}

/// Installs the component `file`. Fails unless the version ends up running.
pub(in crate::commands) async fn file(
    remote: &Remote,
    file: &Path,
    choices: &Choices,
) -> Result<Extension> {
    let package = Files::default().package(remote.out, file).await?;
    let extension = bring(remote, &package, &Access::default(), choices).await?;
    match extension.staged {
        Some(_) => Err(Error::conflict(status(&extension))),
        None => Ok(extension),
    }
}

/// Stages the shipped extension `name`, pending the owner's consent.
pub(crate) async fn stage_shipped(remote: &Remote, name: &str) -> Result<()> {
    let package = Files::default().package(remote.out, name.as_ref()).await?;
    stage(remote, &package, &package.manifest).await.map(drop)
}

/// Asks for consent and, if given, activates the staged version.
pub(super) async fn decide(
    remote: &Remote,
    extension: Extension,
    choices: &Choices,
) -> Result<Extension> {
    let Some(staged) = &extension.staged else { return Ok(extension) };
    let settings = choices.settings();
    let Some(grants) = choices.answers.to_version(remote.out, &extension, staged)? else {
        let has_prompted = choices.answers.prompts_for(staged);
        let is_new = |sentence: &&String| !has_prompted || !extension.cautions.contains(sentence);
        extension.waits_for.iter().filter(is_new).for_each(|sentence| remote.out.note(sentence));
        if !settings.is_empty() {
            remote.out.note("the settings were not changed; give them again with your answer");
        }
        return Ok(extension);
    };
    let name = extension.name.clone();
    let accept = Some(staged.id.clone());
    let input = ActivateInput { name, accept, grants, settings };
    let activated = remote.send(EXTENSION_ACTIVATE, &input).await?;
    let mut wanted = staged.requests.iter().flat_map(|request| &request.grants);
    if wanted.any(|permit| permit.program == "node" && permit.method == "ocr")
        && let Ok(Models { models, .. }) = remote.send(MODELS_LIST, &ListModelsInput {}).await
        && !models.iter().any(|model| model.name == althing_ocr::model::OCR.name && model.installed)
    {
        let note = "the model that reads pictures is missing; run: althing models install ocr";
        remote.out.note(note);
    }
    Ok(activated)
}

/// Prints the result. Exits with 1 if a version is still pending.
pub(super) async fn conclude(remote: &Remote, extension: &Extension) -> Outcome {
    let addresses = Addresses::of_new(remote, extension).await;
    remote.out.show(&addresses.document(extension), || {
        format!("{}\n{}", status(extension), addresses.details(extension))
    })?;
    verdict(extension.staged.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_denial_names_both_grants_of_an_owner() {
        let message = |cause: Cause| explain_denial(Error::denied("no").because(cause)).message;
        assert!(message(Cause::OwnersOnly).contains("sys/put|delete"));
        assert_eq!(message(Cause::PrivateFolder), "no");
    }
}
