//! `althing extension reload`: reloads an extension once, or on every source change.

use super::{
    bare::Access,
    connect,
    consent::Answers,
    find,
    install::{Choices, bring, conclude},
    journal::Tail,
    source::Files,
    status,
};
use crate::{
    commands::{dev::Saves, up::Signals},
    context::{Context, Remote},
    exit::Outcome,
    output::printable_lines,
    package::extension::{Origin, Package},
};
use althing_extensions::api::{EXTENSION_RELOAD, ReloadInput};
use althing_packaging::Project;
use althing_protocol::{Error, ProgramId, Result};
use std::path::{Path, PathBuf};

/// Replace the running instance: with other settings, or with a new build
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The new instance starts beside the old one. If the start fails, the old instance stays.

With --watch, the command builds and reloads after each change, and prints the extension's log. It
asks no questions: a version with new requests waits for `althing extension grant NAME`.

Examples:
  althing extension reload receipts --set currency=EUR
  althing extension reload ./notes
  althing extension reload --watch")]
pub(crate) struct Args {
    /// An installed extension; or the path of its project or .wasm file, like ./notes
    #[arg(default_value = ".", value_name = "NAME|DIR|FILE")]
    source: PathBuf,
    /// Watch the project's sources until Ctrl-C
    #[arg(long)]
    watch: bool,
    /// The manifest of a .wasm file [default: that file with the extension .toml]
    #[arg(long, value_name = "FILE", conflicts_with = "watch")]
    manifest: Option<PathBuf>,
    #[command(flatten)]
    choices: Choices,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let Args { source, choices, .. } = args;
    let remote = connect(context).await?;
    if args.watch {
        return watch(&remote, &project(source)?, choices).await;
    }
    let is_name = |word: &&str| args.manifest.is_none() && ProgramId::new(*word).is_ok();
    let Some(name) = source.to_str().filter(is_name) else {
        let package = package(&remote, source, args.manifest.clone()).await?;
        let extension = bring(&remote, &package, &Access::default(), choices).await?;
        return conclude(&remote, &extension).await;
    };
    if choices.answers != Answers::default() {
        let remedy = format!("use `althing extension grant {name}`");
        return Err(Error::invalid(format!("--grant: requires a new version; {remedy}")).into());
    }
    if project(source).is_ok() {
        let note = "a name reloads the installed version; to rebuild, give the project's path";
        context.out.note(note);
    }
    let input = ReloadInput { name: name.into(), settings: choices.settings() };
    let extension = remote.send(EXTENSION_RELOAD, &input).await?;
    context.out.show(&extension, || status(&extension))
}

/// Opens the project in the current directory if it is named `source`, or else the one at that path.
fn project(source: &Path) -> Result<Project> {
    match Project::open(Path::new(".")) {
        Ok(here) if source == here.name() => Ok(here),
        _ if source.is_dir() => Project::open(source),
        _ => Err(Error::invalid(format!(
            "{}: is not a folder; --watch requires a project folder",
            source.display()
        ))),
    }
}

/// Loads the package and checks that it is installed, so that a typo in the manifest cannot install a new extension.
async fn package(remote: &Remote, source: &Path, manifest: Option<PathBuf>) -> Result<Package> {
    let mut package = Files { manifest, ..Files::default() }.package(remote.out, source).await?;
    // Unlike `install`, this command can only mean to replace the app of that name.
    if package.origin == Origin::FileName {
        package.origin = Origin::ChosenName;
    }
    check_is_installed(remote, &package.manifest.name).await.map(|()| package)
}

async fn check_is_installed(remote: &Remote, name: &str) -> Result<()> {
    find(remote, name).await?.active.map(drop).ok_or_else(|| {
        Error::conflict(format!(
            "extension {name}: is waiting for your answer; run: althing extension grant {name}"
        ))
    })
}

async fn watch(remote: &Remote, project: &Project, choices: &Choices) -> Outcome {
    check_is_installed(remote, project.name()).await?;
    let mut tail = Tail::new(project.name());
    tail.print_new_lines(remote, 0).await?;
    let mut choices = choices.clone();
    choices.answers = choices.answers.unattended();
    let mut signals = Signals::new()?;
    tokio::select! {
        ended = rebuild(remote, project, &choices) => ended,
        ended = tail.follow(remote) => ended,
        () = signals.any() => Ok(()),
    }
}

/// Reloads immediately and after each change. Errors are printed but not fatal.
async fn rebuild(remote: &Remote, project: &Project, choices: &Choices) -> Outcome {
    let dir = project.dir();
    let mut sent = None;
    let mut saves = Saves::of(project, remote.out)?;
    loop {
        let reloaded = match (package(remote, dir, None).await, sent.take()) {
            (Ok(new), Some(old)) if new == old => {
                find(remote, project.name()).await.map(|it| (it, new))
            }
            (Ok(new), _) => {
                bring(remote, &new, &Access::default(), choices).await.map(|it| (it, new))
            }
            (Err(error), _) => {
                saves.note_failed_build();
                Err(error)
            }
        };
        match reloaded {
            Ok((extension, package)) => {
                sent = Some(package);
                remote.out.item(&extension, || status(&extension))?;
            }
            Err(error) => remote.out.item(&error.to_json(), || {
                format!("not reloaded: {}", printable_lines(&error.message))
            })?,
        }
        saves.next().await?;
    }
}
