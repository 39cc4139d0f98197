//! `althing job install` and `althing job uninstall`.

use crate::{
    commands::{
        build::{blocking, component, tools},
        capsule::upload,
        inspect::size_advice,
    },
    package::handler::refuse_app,
    prelude::*,
    shipped::ShippedPackages,
    values::file_head,
};
use althing_capsules::{
    FilePath,
    api::{CAPSULE_PUT, CAPSULE_REMOVE, PutInput, RemoveInput},
    limits::METADATA_BYTES_MAX,
};
use althing_jobs::wasi_arguments;
use althing_packaging::{ManifestFile, Patience, is_task};
use althing_protocol::{Hash, ProgramId, jobs::package_path};
use althing_tasks::{Code, Description, Engine, limits::PACKAGE_BYTES_MAX};
use althing_wasi::Foreign;
use serde_json::Map;
use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

/// Cache directory for compiled tasks, relative to the user's tools directory.
const CACHE: &str = "compiled-tasks";

/// Install a task, so that workers can run its jobs
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Only an owner of the realm may install. A task of the same name is replaced. A .wasm file may be a
task of an SDK, or any command for WASI 0.2 or preview 1.

Examples:
  althing job install photo-thumbnails
  althing job install ./sieve
  althing job install build/sieve.wasm --name finder")]
pub(crate) struct Args {
    /// A shipped task, the folder of a project, or a .wasm file
    pub source: PathBuf,
    /// Name of the job type [default: the name in the manifest, else the name of the file]
    #[arg(long, visible_alias = "as")]
    pub name: Option<String>,
}

/// Remove a task; its queued jobs stay
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing job uninstall photo-thumbnails")]
pub(crate) struct Uninstall {
    /// The name, as `althing job types` shows it
    name: String,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    // Connect first, to avoid a wasted build if the node is down.
    let remote = context.remote().await?;
    let (name, document) = install(&remote, args).await?;
    context.out.show(&document, || {
        format!("{name}: installed; `althing job types {name}` shows its arguments")
    })
}

/// Returns the task's name and the output for `--json`.
pub(crate) async fn install(remote: &Remote, args: Args) -> Result<(ProgramId, Value)> {
    let file = component(remote.out, ShippedPackages::TASKS, &args.source).await?;
    let Package { name, bytes, metadata } =
        blocking(move || Package::read(&file, args.name)).await?;
    let path = package_path(name.as_str());
    let hash = Hash::of(&bytes).to_string();
    let sent = upload(&remote.client, &path, bytes).await?;
    let input = PutInput {
        path: path.clone(),
        upload: sent.name,
        size: sent.size,
        content_type: Some("application/wasm".into()),
        metadata,
        ..Default::default()
    };
    let index = remote.transact(CAPSULE_PUT, &input).await?;
    if let Some(advice) = size_advice(name.as_str(), sent.size) {
        remote.out.note(&advice);
    }
    let document = json!({ "task": name.as_str(), "path": path, "hash": hash, "index": index });
    Ok((name, document))
}

pub(super) async fn uninstall(context: &Context, args: Uninstall) -> Outcome {
    let name = name_of(&args.name)?;
    let input = RemoveInput { path: package_path(name.as_str()), ..Default::default() };
    let removed = context.remote().await?.transact(CAPSULE_REMOVE, &input).await;
    let index = removed.map_err(|error| match error.kind {
        Kind::NotFound => Error::not_found(format!(
            "task {name}: is not installed; `althing job types` lists the tasks"
        )),
        _ => error,
    })?;
    let document = json!({ "task": name.as_str(), "index": index });
    context.out.show(&document, || format!("{name}: removed"))
}

/// Reads the task `name` for the package of an application. Blocks.
pub(crate) fn as_part(file: &Path, name: &str) -> Result<althing_extensions::Task> {
    let Package { bytes, metadata, .. } = Package::read(file, Some(name.to_owned()))?;
    Ok(althing_extensions::Task { image: bytes, metadata })
}

struct Package {
    name: ProgramId,
    bytes: Vec<u8>,
    /// Metadata for the job type catalogue, precomputed so that nodes need not run the task.
    metadata: BTreeMap<String, String>,
}

impl Package {
    fn read(file: &Path, name: Option<String>) -> Result<Self> {
        let refused = |fault: &str| Error::invalid(format!("{}: {fault}", file.display()));
        let bytes = file_head(file, PACKAGE_BYTES_MAX as usize)?;
        if bytes.len() as u64 > PACKAGE_BYTES_MAX {
            return Err(refused(&format!(
                "is larger than {PACKAGE_BYTES_MAX} bytes; optimize the build for size"
            )));
        }
        refuse_app(file, &bytes, "a task")?;
        if !is_task(&bytes) && Foreign::read(&bytes).is_none() {
            return Err(refused(
                "is not a task or a WASI command, or is truncated; `althing inspect` tells what it is",
            ));
        }
        let manifest =
            ManifestFile::beside(file).ok().map(|path| ManifestFile::read(&path)).transpose()?;
        manifest.iter().try_for_each(ManifestFile::check_is_for_task)?;
        let name = match (name, &manifest) {
            (Some(name), _) => name_of(&name)?,
            (None, Some(manifest)) => manifest.name.clone(),
            (None, None) => name_of(&file.file_stem().unwrap_or_default().to_string_lossy())
                .map_err(|it| it.reworded(format!("{}, and give it with --name", it.message)))?,
        };
        let Description { schema, place } = describe(&bytes).map_err(|it| it.at(file.display()))?;
        let about = manifest.map(|manifest| manifest.package).unwrap_or_default();
        let mut metadata = BTreeMap::from([
            ("description".to_owned(), about.description),
            ("version".to_owned(), about.version),
            ("schema".to_owned(), schema),
            ("place".to_owned(), place.unwrap_or_default()),
        ]);
        metadata.retain(|_, text| !text.is_empty());
        if metadata.iter().map(|(key, text)| key.len() + text.len()).sum::<usize>()
            > METADATA_BYTES_MAX
        {
            return Err(refused(&format!(
                "description and schema exceed {METADATA_BYTES_MAX} bytes; shorten them"
            )));
        }
        Ok(Self { name, bytes, metadata })
    }
}

/// Loads the task like a worker would and returns its description, so that unrunnable packages are never installed.
fn describe(bytes: &[u8]) -> Result<Description> {
    let _patience = Patience::with("compiling the task");
    let Description { schema, place } =
        match Engine::new(&tools()?.dir().join(CACHE))?.load_any(bytes)? {
            Code::Task(task) => task.describe()?,
            Code::Command(_) => Description { schema: wasi_arguments().to_string(), place: None },
        };
    serde_json::from_str::<Map<String, Value>>(&schema).map_err(|error| {
        Error::invalid(format!(
            "schema of the task: is not a JSON object ({error}); fix `describe`"
        ))
    })?;
    Ok(Description {
        schema,
        place: place.as_deref().map(FilePath::parse).transpose()?.map(String::from),
    })
}

fn name_of(text: &str) -> Result<ProgramId> {
    ProgramId::new(text).map_err(|_| {
        Error::invalid(format!(
            "task {text:?}: is not a valid name; use 1 to 64 of a-z 0-9 - _, a letter first"
        ))
    })
}
