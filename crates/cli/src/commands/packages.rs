//! `althing packages`: the sample programs and the transforms that ship with this binary.

use super::{
    build::{build_shipped, shipped_image, shipped_package},
    deploy::{Deployed, deploy_package},
};
use crate::{
    bundle,
    package::Package,
    prelude::*,
    shipped::{self, Shipped},
    values::{file_error, unless_missing},
};
use althing_node::{api::realm::PROGRAM_LIST, outputs::programs::Program};
use althing_packaging::write_if_changed;
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

/// Install the sample programs and build the transforms that ship with althing
#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(after_help = "\
`install` deploys a sample, and `build` makes the file NAME.wasm of a transform. A binary of
`cargo xtask dist` holds them built. Any other binary holds their sources, and builds them on this
machine. If tools of a language are missing, the command installs those that it can.

Examples:
  althing packages
  althing packages install counter ledger
  althing packages install --all
  althing packages build resize")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List the samples, and whether the realm has them
    List,
    Install(Install),
    Build(Build),
    /// Bundle the built samples, plugins, transforms, extensions and tasks into an althing binary
    #[command(after_help = "\
`cargo xtask dist` runs this command. The binary then installs its packages without build tools.
Strip the binary first: `strip` removes a bundle.

Examples:
  althing packages bundle target/dist/althing-x86_64")]
    Bundle {
        /// The binary, for any processor; an earlier bundle in it is replaced
        binary: PathBuf,
        /// The directory in which `cargo xtask guests` has built the packages
        #[arg(long, value_name = "DIR", default_value = "target")]
        from: PathBuf,
        /// The Python interpreter, precompiled by that binary
        #[arg(long, value_name = "FILE")]
        image: Option<PathBuf>,
    },
}

/// Build transforms, each as NAME.wasm; no node is needed
#[derive(Debug, clap::Args)]
struct Build {
    /// Names of the transforms, like resize, redact, gzip or gunzip. FOLDER/NAME builds any shipped
    /// package from its sources, like guests/counter or extensions/vault
    #[arg(required_unless_present = "all")]
    names: Vec<String>,
    /// Build every transform
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// Directory for the files; a file of the same name is replaced
    #[arg(long, value_name = "DIR", default_value = ".")]
    out: PathBuf,
}

/// Build samples and deploy them
#[derive(Debug, clap::Args)]
struct Install {
    /// Names of the samples, as `althing packages` lists them
    #[arg(required_unless_present = "all")]
    names: Vec<String>,
    /// Install every sample
    #[arg(long, conflicts_with = "names")]
    all: bool,
    /// Replace a program that has the name of a sample, even if it is one of your own
    #[arg(long)]
    replace: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    match args.command {
        None | Some(Command::List) => list(&context.remote().await?).await,
        Some(Command::Install(args)) => install(&context.remote().await?, args).await,
        Some(Command::Build(args)) => build(context, args).await,
        Some(Command::Bundle { binary, from, image }) => {
            let names = bundle::names()?;
            let bytes = bundle::append(&binary, &from, &names, image.as_deref())?;
            context.out.show(&json!({ "files": names, "bytes": bytes }), || {
                format!("{}: holds {} files in {}", binary.display(), names.len(), size(bytes))
            })
        }
    }
}

async fn list(remote: &Remote) -> Outcome {
    let active = active(remote).await?;
    let packages = shipped::all()?;
    let document: Vec<_> = packages
        .iter()
        .map(|package| {
            json!({
                "package": package.name, "version": package.manifest.version,
                "description": package.manifest.description, "active": active.get(package.name),
            })
        })
        .collect();
    let transforms = names(&shipped::transforms()?);
    let document =
        json!({ "packages": document, "transforms": transforms, "tasks": shipped::TASKS });
    remote.out.show(&document, || {
        let row = |package: &Shipped| {
            let state = or_blank(active.get(package.name).map(|it| format!("{it}, installed")));
            let Shipped { name, manifest } = package;
            vec![(*name).to_owned(), manifest.version.clone(), state, manifest.description.clone()]
        };
        let head = ["PACKAGE", "VERSION", "IN THE REALM", "DESCRIPTION"];
        let programs = table(&head, packages.iter().map(row), "");
        format!(
            "{programs}\n\nTransforms for `althing packages build`: {}\n\
             Tasks for `althing job install`: {}",
            transforms.join(", "),
            shipped::TASKS.join(", ")
        )
    })
}

async fn install(remote: &Remote, args: Install) -> Outcome {
    let active = active(remote).await?;
    let mut installed = Vec::new();
    let mut left = Vec::new();
    for package in chosen(shipped::all()?, &args.names, args.all)? {
        let name = package.name;
        if let Some(version) = active.get(name).filter(|_| !args.replace) {
            remote.out.say(skipped_note(name, version))?;
            left.push(name);
            continue;
        }
        installed.push(deploy_sample(remote, &package).await?);
        remote.out.say(format!("{name}: installed"))?;
    }
    remote.out.show(&json!({ "installed": installed, "left": left }), String::new)
}

async fn build(context: &Context, args: Build) -> Outcome {
    let (projects, names): (Vec<_>, Vec<_>) = args.names.into_iter().partition(|name| {
        name.split_once('/')
            .is_some_and(|(folder, name)| shipped::sources::has_project(folder, name))
    });
    let transforms = chosen(shipped::transforms()?, &names, args.all)?;
    fs::create_dir_all(&args.out).map_err(|e| file_error(&args.out, &e))?;
    let mut built = Vec::new();
    let mut save = |kind: &str, name: &str, image: &[u8]| {
        let file = args.out.join(format!("{name}.wasm"));
        write_if_changed(&file, image)?;
        let sha256 = althing_transforms::sha256(image);
        built.push(json!({ kind: name, "file": file.to_string_lossy(), "sha256": sha256 }));
        context.out.say(format!("{}: {} bytes", file.display(), image.len()))
    };
    for Shipped { name, .. } in transforms {
        eprintln!("{name}: building");
        save("transform", name, &shipped_image("transforms", name).await?)?;
    }
    for (folder, name) in projects.iter().filter_map(|project| project.split_once('/')) {
        let component = build_shipped(folder, name).await?;
        copy_manifest(&component, &args.out)?;
        save("package", name, &fs::read(&component).map_err(|e| file_error(&component, &e))?)?;
    }
    context.out.show(&json!({ "built": built }), String::new)
}

/// Copies the manifest next to `component` into `out`, if there is one. Single-file transforms have none.
fn copy_manifest(component: &Path, out: &Path) -> Result<()> {
    let manifest = component.with_extension("toml");
    let Some(text) = unless_missing(&manifest, fs::read(&manifest))? else { return Ok(()) };
    write_if_changed(&out.join(manifest.file_name().unwrap_or_default()), &text)
}

fn chosen(offered: Vec<Shipped>, wanted: &[String], all: bool) -> Result<Vec<Shipped>> {
    if all {
        return Ok(offered);
    }
    let programs = names(&shipped::all()?);
    let transforms = names(&shipped::transforms()?);
    let find = |name: &String| {
        let found = offered.iter().find(|package| package.name == name);
        found.cloned().ok_or_else(|| unknown_package(name, &programs, &transforms))
    };
    wanted.iter().map(find).collect()
}

fn unknown_package(name: &str, programs: &[&str], transforms: &[&str]) -> Error {
    Error::not_found(format!(
        "package {name:?}: is unknown to this command; `althing packages install` takes the \
         programs {}; `althing packages build` takes the transforms {}; `althing extension \
         install` takes {}; `althing job install` takes {}",
        programs.join(", "),
        transforms.join(", "),
        shipped::EXTENSIONS.join(", "),
        shipped::TASKS.join(", ")
    ))
}

fn names(packages: &[Shipped]) -> Vec<&'static str> {
    packages.iter().map(|package| package.name).collect()
}

/// Formats the note for a sample that was skipped because a program of that name exists and may be the user's own.
fn skipped_note(name: &str, version: &str) -> String {
    let version = if version.is_empty() { "no version" } else { version };
    format!(
        "{name}: the realm has a program {name} already ({version}), which stays as it is; \
         `althing packages install {name} --replace` replaces it"
    )
}

/// Lists the samples for which no program of the same name is deployed.
pub(super) async fn missing(remote: &Remote) -> Result<Vec<&'static str>> {
    let active = active(remote).await?;
    Ok(names(&shipped::all()?).into_iter().filter(|name| !active.contains_key(*name)).collect())
}

/// Deploys the sample `name`, unless a program of that name exists.
pub(super) async fn install_if_missing(remote: &Remote, name: &str) -> Result<()> {
    if !active(remote).await?.contains_key(name) {
        deploy_sample(remote, &chosen(shipped::all()?, &[name.to_owned()], false)?[0]).await?;
    }
    Ok(())
}

/// Deploys a sample, building it in the user's tools directory if there is no bundle.
async fn deploy_sample(remote: &Remote, package: &Shipped) -> Result<Deployed> {
    let component = shipped_package(remote.out, "guests", package.name).await?;
    let package = Package::unsigned(&component, None, None)?;
    deploy_package(remote, &package).await
}

/// Maps each active program to its version.
async fn active(remote: &Remote) -> Result<BTreeMap<String, String>> {
    let programs = remote.send(PROGRAM_LIST, &Nothing {}).await?;
    let named = |row: Program| {
        (row.program, row.active.map(|info| info.manifest.version).unwrap_or_default())
    };
    Ok(programs.programs.into_iter().map(named).collect())
}
