//! `althing new`, `althing actor new` and `althing extension new`.

use crate::{
    prelude::*,
    template::{self, AppLanguage, File, Kind},
};
use althing_client::shell_word;
use althing_packaging::Language;
use althing_protocol::ProgramId;
use std::path::{Path, PathBuf};

/// Make a project: an app for people, or an extension that reacts to the house
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Each project is ready to build, with tests and a README. To switch a device at a limit or a time,
you need no program: see `althing automation`.

Examples:
  althing new app chores --lang js
  althing new extension shopping --lang js
  althing new driver cellar --lang python")]
pub(crate) enum Command {
    /// Let people share data on a live screen: a contract and its screen in one project
    #[command(after_help = "\
The new application is a list of chores. Its README says where an extension and tasks go.

Examples:
  althing new app chores --lang js
  althing new app chores --lang rust --dir apps/chores")]
    App {
        /// Name of the application: a-z 0-9 -, a letter first
        name: String,
        /// Language of the contract
        #[arg(long = "lang", value_name = "LANGUAGE", default_value = "js")]
        language: AppLanguage,
        /// Directory of the project; must be new or empty [default: NAME]
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
    },
    /// React to readings, schedules or files; send notices and switch devices
    Extension(Extension),
    /// Read a sensor or drive a display
    #[command(after_help = "\
The new driver reads an AHT20 thermometer, which the simulated board has. Its tests need no node and
no hardware. To build the project, you need `althing` and a toolchain for the language.

Examples:
  althing new driver cellar --lang python
  althing new driver cellar --lang rust --dir drivers/cellar")]
    Driver(Project),
    /// Do heavy work on another machine
    #[command(after_help = "\
The new task keeps the lines of its inputs that contain a text. To build the project, you need
`althing` and a toolchain for the language.

Examples:
  althing new task sieve
  althing new task sieve --lang python --dir tasks/sieve")]
    Task {
        /// Name of the task: a-z 0-9 - _, a letter first
        name: String,
        /// Language of the project: rust, python or js
        #[arg(long = "lang", value_name = "LANGUAGE", default_value = "rust")]
        language: Language,
        /// Directory of the project; must be new or empty [default: NAME]
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
    },
    /// Change files as they are written or read
    #[command(after_help = "\
Only Rust has an SDK for transforms. In another language, write a WASI command that reads stdin and
writes stdout. To build the project, you need `althing` and a toolchain for Rust. `althing build`
says what is missing, and installs what it can.

Examples:
  althing new transform shrink --lang rust
  althing new transform shrink --lang rust --dir transforms/shrink")]
    Transform(Project),
    /// Enforce rules on data that several people change
    #[command(after_help = "\
To build the project, you need `althing` and a toolchain for the language. `althing build` says what
is missing, and installs what it can.

Examples:
  althing new contract guestbook --lang python
  althing new contract shop --lang rust --dir contracts/shop")]
    Contract(Project),
    /// Keep many small states, each with a history
    Actor(Actor),
    /// Choose the machines that store a file
    #[command(after_help = "\
The new program gives small files 3 copies, and large ones 2+1 shards. To build the project, you
need `althing` and a toolchain for Rust.

Examples:
  althing new placement stowage
  althing new placement stowage --dir programs/stowage")]
    Placement {
        /// Name of the project and id of the program: a-z 0-9 - _, a letter first
        name: String,
        /// Language of the project; only Rust has an SDK for placement programs
        #[arg(long = "lang", value_name = "LANGUAGE", default_value = "rust")]
        language: Language,
        /// Directory of the project; must be new or empty [default: NAME]
        #[arg(long, value_name = "DIR")]
        dir: Option<PathBuf>,
    },
}

/// Make an actor that is ready to build, with tests and a README
#[derive(Debug, clap::Args)]
#[command(after_help = "\
To build the project, you need `althing` and a toolchain for the language. `althing build` says what
is missing, and installs what it can.

Examples:
  althing actor new tally --lang rust
  althing new actor tally --lang python --dir actors/tally")]
pub(crate) struct Actor {
    #[command(flatten)]
    project: Project,
}

/// Make an extension that is ready to build, with tests and a README
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The new extension counts the words of the files under /notes. For readings, schedules and notices,
see docs/tutorial/shopping-list.md. To build the project, you need `althing` and a toolchain for the
language. `althing build` says what is missing, and installs what it can.

Examples:
  althing extension new wordcount
  althing extension new wordcount --lang python
  althing extension new pinboard --web --lang js
  althing new extension wordcount --dir extensions/wordcount")]
pub(crate) struct Extension {
    /// Name of the extension: a-z 0-9 - _, a letter first
    name: String,
    /// Language of the project: rust, python or js
    #[arg(long = "lang", value_name = "LANGUAGE", default_value = "rust")]
    language: Language,
    /// Directory of the project; must be new or empty [default: NAME]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Make a web app instead: a page, a request handler and a webhook
    #[arg(long)]
    web: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Project {
    /// Name of the project and id of the program: 1 to 64 characters of a-z 0-9 - _, a letter first
    name: String,
    /// Language of the project: rust, python or js; only rust for a transform
    #[arg(long = "lang", value_name = "LANGUAGE")]
    language: Language,
    /// Directory of the project; must be new or empty [default: NAME]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

pub(crate) fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::App { name, language, dir } => application(context, name, language, dir),
        Command::Contract(project) => make(context, Kind::Contract, project),
        Command::Actor(args) => actor(context, args),
        Command::Transform(project) => make(context, Kind::Transform, project),
        Command::Driver(project) => make(context, Kind::Driver, project),
        Command::Extension(args) => extension(context, args),
        Command::Task { name, language, dir } => {
            make(context, Kind::Task, Project { name, language, dir })
        }
        Command::Placement { name, language, dir } => {
            make(context, Kind::Placement, Project { name, language, dir })
        }
    }
}

/// Runs `althing actor new`, an alias for `althing new actor`.
pub(crate) fn actor(context: &Context, args: Actor) -> Outcome {
    make(context, Kind::Actor, args.project)
}

/// Runs `althing extension new`, an alias for `althing new extension`.
pub(crate) fn extension(context: &Context, args: Extension) -> Outcome {
    let Extension { name, language, dir, web } = args;
    let project = Project { name, language, dir };
    if !web {
        return make(context, Kind::Extension, project);
    }
    let name = ProgramId::new(project.name.clone())?;
    let files = template::web_project(&name, language)?;
    write(context, Kind::Extension, &name, project, &files)
}

fn application(
    context: &Context,
    name: String,
    language: AppLanguage,
    dir: Option<PathBuf>,
) -> Outcome {
    let name = ProgramId::new(name)?;
    let files = template::application(&name, language)?;
    write(
        context,
        Kind::App,
        &name,
        Project { name: name.to_string(), language: language.of_sdk(), dir },
        &files,
    )
}

fn make(context: &Context, kind: Kind, args: Project) -> Outcome {
    let name = ProgramId::new(args.name.clone())?;
    let files = template::project(kind, &name, args.language)?;
    write(context, kind, &name, args, &files)
}

/// Writes the project's files, and shows the next steps.
fn write(
    context: &Context,
    kind: Kind,
    name: &ProgramId,
    args: Project,
    files: &[File],
) -> Outcome {
    let dir = args.dir.unwrap_or_else(|| PathBuf::from(name.as_str()));
    template::write(&dir, files)?;
    let document = json!({
        "name": name.as_str(), "kind": kind.name(), "language": args.language.name(), "dir": dir,
        "files": files.iter().map(|file| &file.path).collect::<Vec<_>>(),
    });
    context.out.show(&document, || next(kind, name, args.language, &dir))
}

fn next(kind: Kind, name: &ProgramId, language: Language, dir: &Path) -> String {
    let built = |usage: &str| format!("althing build\n  althing {usage} build/{name}.wasm");
    let (a_kind, steps) = match kind {
        Kind::App => ("an application", "althing deploy".into()),
        Kind::Contract => ("a contract", built("deploy")),
        Kind::Actor => ("an actor", built("deploy")),
        Kind::Transform => ("a transform", built("transform FILE --image")),
        Kind::Extension => ("an extension", built("extension install")),
        Kind::Task => ("a task", "althing job install .".into()),
        Kind::Driver => ("a driver", "althing build".into()),
        Kind::Placement => ("a placement program", built("deploy")),
    };
    let dir = dir.display();
    format!(
        "{name}: {a_kind} in {}, in {dir}; see its README\n\n  cd {}\n  althing test\n  {steps}",
        language.title(),
        shell_word(&dir.to_string())
    )
}
