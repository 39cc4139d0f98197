//! `althing dev`: after each save, build the project, install it on the node, and print its log.

mod log;
mod saves;

pub(super) use saves::Saves;

use super::{
    app, build,
    deploy::deploy_package,
    extension::{self, install::Choices},
    inspect, job, plugins, policy,
};
use crate::{output::printable_lines, package::Package, prelude::*};
use althing_packaging::Project;
use althing_protocol::{Hash, prefix};
use clap::builder::{NonEmptyStringValueParser, TypedValueParser as _};
use log::Log;
use serde::Serialize;
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Build a project after each save, run it on the node, and print its log
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The command installs the program, or upgrades it, until you press Ctrl-C. The last version stays on
the node. If a build or an upgrade fails, the old version keeps running.

A plugin goes to the node of this machine. A task's log is that of its jobs. A transform needs
--prefix, and has no log: if it fails, the error of the read says why. --grant, --yes, --set and
--unset are for applications and extensions.

For an application or a web app, the command also watches its static files, and prints an address
that signs you in. An application's log has the lines of all its parts, on all members.

Examples:
  althing dev
  althing dev wordcount --grant all
  althing dev margin --prefix /drafts")]
pub(crate) struct Args {
    /// The project
    #[arg(default_value = ".")]
    dir: PathBuf,
    /// For a transform: run it in the policy of this folder, when a file is read
    #[arg(long, value_name = "PREFIX")]
    #[arg(value_parser = NonEmptyStringValueParser::new().try_map(|it| prefix::read(&it)))]
    prefix: Option<String>,
    #[command(flatten)]
    choices: Choices,
}

/// How a program is installed on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Route {
    /// A contract, an actor or a placement program.
    Program,
    Extension,
    Task,
    Plugin,
    Transform,
}

/// One build of the project.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Version {
    name: String,
    route: Route,
    file: PathBuf,
    /// For an application, the job types of its tasks.
    tasks: Option<Vec<String>>,
    /// Hash of the file and the manifest.
    hash: Hash,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let project = Project::open(&args.dir)?;
    let out = context.out;
    // Use a long timeout, because compiling can take minutes on a slow node.
    let remote = context.patient_remote().await?;
    let mut saves = Saves::of(&project, out)?;
    let mut running = None;
    let mut log = None::<Log>;
    loop {
        let built = build(project.dir()).await;
        if let Ok(version) = &built {
            check_flags(version, &args)?;
            // Follow the log before installing, because the installation may already run the program.
            if !log.as_ref().is_some_and(|log| log.is_of(version)) {
                log = Some(Log::begin(&remote, version).await?);
            }
        }
        let installed = match built {
            Ok(version) if running.as_ref() == Some(&version) => Ok(version),
            Ok(version) => install(context, &remote, &version, &args).await.map(|()| version),
            Err(error) => {
                saves.note_failed_build();
                Err(error.into())
            }
        };
        match installed {
            Ok(version) => {
                let Version { name, route, hash, .. } = &version;
                let document = json!({ "installed": name, "as": route, "build": hash.to_string() });
                out.item(&document, || format!("{name}: installed; waiting for the next save"))?;
                running = Some(version);
            }
            Err(Stop::Failed(error)) => out.item(&error.to_json(), || {
                format!(
                    "not installed, so the node keeps what it had: {}",
                    printable_lines(&error.message)
                )
            })?,
            Err(stop) => return Err(stop),
        }
        tokio::select! {
            saved = saves.next() => saved?,
            Some(Err(stop)) = async { Some(log.as_mut()?.follow(&remote).await) } => return Err(stop),
        }
    }
}

/// Builds the project in `dir`, reloading its manifest in case it changed.
async fn build(dir: &Path) -> Result<Version> {
    let project = Project::open(dir)?;
    let (route, file) = if project.is_script() {
        (Route::Plugin, build::driver::script(&project, build::out(&project)).await?)
    } else {
        let built = build::build(&project).await?;
        let inspected = inspect::read(&built.component)?;
        if !inspected.is_accepted() {
            return Err(Error::invalid(inspected.refusals().trim_start()));
        }
        let route = if built.is_extension {
            Route::Extension
        } else if built.is_task {
            Route::Task
        } else if inspected.is_transform() {
            Route::Transform
        } else if inspected.is_plugin() {
            Route::Plugin
        } else {
            Route::Program
        };
        (route, built.component)
    };
    let read = |path: &Path| fs::read(path).map_err(|it| crate::values::file_error(path, &it));
    let hash = Hash::of(&[read(&file)?, read(&dir.join("althing.toml"))?].concat());
    let tasks = project.manifest().is_application.then(|| project.task_names()).transpose()?;
    Ok(Version { name: project.name().to_owned(), route, file, tasks, hash })
}

/// Checks the flags against the program kind. Errors are fatal, because editing the sources cannot fix them.
fn check_flags(Version { name, route, .. }: &Version, args: &Args) -> Result<()> {
    match (route, &args.prefix) {
        (Route::Transform, None) => Err(Error::invalid(format!(
            "{name}: is a transform, so it needs a folder; name one with --prefix"
        ))),
        (Route::Transform, Some(_)) | (_, None) => Ok(()),
        (_, Some(_)) => Err(Error::invalid(format!(
            "--prefix: is for transforms, and {name} is none; leave it out"
        ))),
    }
}

async fn install(context: &Context, remote: &Remote, version: &Version, args: &Args) -> Outcome {
    let Version { name, route, file, .. } = version;
    match route {
        Route::Program => {
            let deployed = deploy_package(remote, &Package::unsigned(file, None, None)?).await?;
            if let Some(note) = &deployed.note {
                let document = json!({ "program": name, "note": note });
                context.out.item(&document, || format!("{name}: {note}"))?;
            }
        }
        Route::Extension => {
            context.refuse_key("changes of extensions")?;
            let installed = extension::install::file(remote, file, &args.choices).await?;
            if extension::served(&installed).is_some() {
                app::print_sign_in(remote, name).await?;
            }
        }
        Route::Task => {
            let source = job::install::Args { source: file.clone(), name: None };
            job::install::install(remote, source).await?;
        }
        Route::Plugin => plugins::install_file(context, file).await?,
        Route::Transform => {
            let prefix = args.prefix.as_deref().unwrap_or_default();
            policy::set_transform(remote, prefix, name, file).await?;
        }
    }
    Ok(())
}
