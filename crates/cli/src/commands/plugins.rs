//! `althing plugins`: this machine's sensor drivers and displays.

use super::build::shipped_image;
use crate::{
    bundle,
    commands::poll,
    output::printable_lines,
    package::handler::refuse_app,
    plugins::{self, FILE_EXTENSIONS, Folder, INTERPRETER, Shipped},
    prelude::*,
    values::read_within,
};
use althing_client::Endpoint;
use althing_node::{
    Plugin,
    api::drivers::DEVICE_LIST,
    outputs::devices::{Denial, Devices, LineShown, PluginShown},
};
use althing_operations::{api::KV_DELETE, sys::DeleteInput};
use althing_wasi::Foreign;
use std::{path::Path, time::Duration};
use tokio::sync::OnceCell;

/// How often to check whether the node has noticed the removed plugins.
const PAUSE: Duration = Duration::from_millis(500);
/// Timeout for a plugin to stop. Its final poll and `save` can each take up to a minute.
const STOP_TIMEOUT: Duration = Duration::from_secs(130);
pub(super) const NO_BOARD: &str = "no plugin runs here, because the node has no board; set board.kind, such as \
                        with `althing up --board linux`, when you start it again";

/// List, install and remove the plugins of this machine: drivers of sensors, displays, pages
#[derive(Debug, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
#[command(after_help = "\
A node runs plugins if its configuration names a board: board.kind = \"simulated\" simulates one.
Some plugins ship with this binary. A running node notices within a second that a plugin is
new, changed or gone. A plugin reaches only the hardware that config/permission.toml in the data
directory allows. The list shows each denial, and `althing plugins allow NAME` grants it.

Examples:
  althing plugins
  althing plugins install bme680 oled
  althing plugins install thermometer.py
  althing plugins allow thermometer
  althing plugins log thermometer
  althing plugins remove oled")]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// List the plugins of this machine, and those that ship with althing
    List,
    /// Put plugins on this machine. A plugin with the same name is replaced
    Install {
        /// Names of plugins that ship with althing, or files NAME.py and NAME.wasm
        #[arg(required_unless_present = "all")]
        plugins: Vec<String>,
        /// Install every plugin that ships with althing
        #[arg(long, conflicts_with = "plugins")]
        all: bool,
    },
    /// Grant a plugin the hardware that it was denied, as the list shows it
    Allow {
        /// Name of the plugin
        name: String,
    },
    /// Print the last lines of a plugin's log: what it printed, and why it failed
    Log {
        /// Name of the plugin
        name: String,
    },
    /// Remove plugins from this machine, with their newest readings. Their history stays
    Remove {
        /// Names of the plugins
        #[arg(required = true)]
        names: Vec<String>,
    },
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    match args.command {
        None | Some(Command::List) => list(context).await,
        Some(Command::Install { plugins, all }) => install(context, plugins, all).await,
        Some(Command::Allow { name }) => allow(context, &name).await,
        Some(Command::Log { name }) => log(context, &name).await,
        Some(Command::Remove { names }) => remove(context, &names).await,
    }
}

async fn list(context: &Context) -> Outcome {
    let devices = context.remote().await?.send(DEVICE_LIST, &Nothing {}).await?;
    let is_here = |name: &str| devices.plugins.iter().any(|plugin| plugin.name == name);
    let others: Vec<_> =
        plugins::all().iter().map(|it| it.name).filter(|name| !is_here(name)).collect();
    let document = json!({
        "board": devices.board, "plugins": devices.plugins, "available": others,
        "permission_file": devices.permission_file, "permission_error": devices.permission_error,
        "notices": devices.notices,
    });
    context.out.show(&document, || {
        let none = if devices.board.is_some() { "no plugin runs here yet" } else { NO_BOARD };
        let table = Columns::of(devices.plugins.iter())
            .column("PLUGIN", |it| &it.name)
            .column("KIND", |it| it.kinds.join(", "))
            .column("STATE", |it| &it.state)
            .column("CALLS", |it| it.polls)
            .column("ERROR", |it| or_blank(it.error.as_ref()));
        let mut parts = vec![table.or(none)];
        parts.extend(problems(&devices).iter().map(|problem| printable_lines(problem)));
        if !others.is_empty() {
            parts.push(format!("`althing plugins install NAME` adds: {}", others.join(", ")));
        }
        parts.join("\n\n")
    })
}

/// Describes the problems that the machine's owner must fix, one paragraph each.
pub(super) fn problems(devices: &Devices) -> Vec<String> {
    let mut problems = Vec::from_iter(devices.permission_error.clone());
    for PluginShown { name, reload_error, denials, .. } in &devices.plugins {
        let stays =
            |error| format!("{name} was not reloaded, so its old version is still in use: {error}");
        problems.extend(reload_error.iter().map(stays));
        let Some(what) = denied(denials) else { continue };
        let remedy = format!("run `althing plugins allow {name}`");
        problems.push(format!("{name} has no permission for {what}; {remedy}"));
    }
    problems.extend(devices.notices.iter().cloned());
    problems
}

fn denied(denials: &[Denial]) -> Option<String> {
    denials.iter().map(|denial| denial.what.clone()).reduce(|all, what| format!("{all}, {what}"))
}

async fn allow(context: &Context, name: &str) -> Outcome {
    // We edit this machine's permission file, so query the local node regardless of --url.
    let data = context.data()?;
    let remote = Remote::connect(&Endpoint::discover(&data)?, context.out).await?;
    let devices = remote.send(DEVICE_LIST, &Nothing {}).await?;
    // The suggested lines include only the active permissions, so stop if the file failed to load.
    devices.permission_error.map_or(Ok(()), |error| Err(Error::invalid(error)))?;
    let plugin = devices.plugins.iter().find(|plugin| plugin.name == name);
    let PluginShown { denials, state, .. } = plugin.ok_or_else(|| absent(name))?;
    althing_node::allow_plugin(&data, denials)?;
    context.out.show(&json!({ "allowed": denials }), || match denied(denials) {
        Some(what) => format!("{name} may now access {}", printable(&what)),
        None if state == "running" => format!("{name} has all the permissions it needs"),
        None => format!("{name} has been denied nothing so far, but its state is {state:?}; see `althing plugins`"),
    })
}

async fn install(context: &Context, named: Vec<String>, takes_all: bool) -> Outcome {
    let folder = Folder::of(&context.data()?)?;
    let shipped = plugins::all();
    let interpreter = OnceCell::new();
    let mut installed = Vec::new();
    let all = || shipped.iter().map(|plugin| plugin.name.to_owned()).collect();
    let names = if takes_all { all() } else { named };
    // Ask the running node for its board, since a flag or another config file may have set it.
    let devices = async { context.remote().await?.send(DEVICE_LIST, &Nothing {}).await };
    let lacks_board = devices.await.is_ok_and(|devices| devices.board.is_none());
    for name in names {
        if name == INTERPRETER {
            provide(&folder, &interpreter).await?;
            context.out.say(format!("{name}: the interpreter is installed"))?;
            installed.push(name);
            continue;
        }
        let plugin = shipped.iter().find(|plugin| plugin.name == name);
        let name = match plugin {
            Some(plugin) => bring(&folder, *plugin, &interpreter).await.map(|()| name)?,
            None => take(&folder, Path::new(&name), &interpreter).await?,
        };
        context.out.say(format!("{name}: installed"))?;
        if plugin.is_none() && name != INTERPRETER && !lacks_board {
            context.out.say(format!(
                "A running node with a board loads it within a second. Next, run `althing plugins`: it \
                 shows whether {name} runs, and which hardware {name} was denied."
            ))?;
        }
        installed.push(name);
    }
    if lacks_board {
        context.out.say(NO_BOARD)?;
    }
    context.out.show(&json!({ "installed": installed }), String::new)
}

async fn log(context: &Context, name: &str) -> Outcome {
    let devices = context.remote().await?.send(DEVICE_LIST, &Nothing {}).await?;
    let plugin = devices.plugins.iter().find(|plugin| plugin.name == name);
    for line in &plugin.ok_or_else(|| absent(name))?.log {
        print_line(context.out, line)?;
    }
    Ok(())
}

pub(super) fn print_line(out: Output, line: &LineShown) -> Outcome {
    out.item(line, || {
        format!("{}  {:5}  {}", time(line.time_us), line.level, printable(&line.message))
    })
}

fn absent(name: &str) -> Error {
    Error::not_found(format!("plugin {name}: is not on this machine; see `althing plugins`"))
}

async fn remove(context: &Context, names: &[String]) -> Outcome {
    let folder = Folder::of(&context.data()?)?;
    if let Some(name) = names.iter().find(|name| !folder.has(name)) {
        return Err(absent(name).into());
    }
    // The node may be stopped. Its readings can then be deleted later.
    let remote = context.remote().await.ok();
    let mut gone = names.to_vec();
    if let Some(remote) = &remote {
        // Also include instances whose `plugin` setting refers to a removed file.
        let devices = remote.send(DEVICE_LIST, &Nothing {}).await;
        let is_gone = |plugin: &PluginShown| {
            let file = plugin.file.as_ref().and_then(|file| file.rsplit_once('.'));
            file.is_some_and(|(stem, _)| names.iter().any(|name| name == stem))
        };
        let plugins = devices.into_iter().flat_map(|devices| devices.plugins);
        gone.extend(plugins.filter(is_gone).map(|plugin| plugin.name));
    }
    for name in names {
        folder.remove(name)?;
        context.out.say(format!("{name}: removed"))?;
    }
    if let Some(remote) = &remote {
        forget(remote, &gone).await?;
    }
    context.out.show(&json!({ "removed": names }), String::new)
}

/// Deletes the latest readings of removed plugins, so that they do not appear as silent sensors.
async fn forget(remote: &Remote, names: &[String]) -> Result<()> {
    let are_gone = |devices: &Devices| devices.plugins.iter().all(|it| !names.contains(&it.name));
    let ask = async || remote.send(DEVICE_LIST, &Nothing {}).await;
    // Wait for the plugins to stop, since they keep writing readings until the current poll finishes.
    let devices = poll(PAUSE, STOP_TIMEOUT, ask, are_gone).await?;
    if !are_gone(&devices) {
        return Err(Error::unavailable(
            "the files are removed, but the node still runs the plugins; see its log",
        ));
    }
    let node = devices.node;
    for reading in &super::readings::read(remote, Some(&node)).await?.readings {
        if reading.node == node && names.contains(&reading.plugin) {
            let key = Some(format!("/readings/{}", reading.series));
            remote.send(KV_DELETE, &DeleteInput { key, ..DeleteInput::default() }).await?;
        }
    }
    Ok(())
}

pub(super) async fn bring(folder: &Folder, plugin: Shipped, python: &OnceCell<()>) -> Result<()> {
    match plugin.script {
        Some(source) => {
            provide(folder, python).await?;
            folder.put(plugin.name, "py", source)?;
        }
        None => folder.put(plugin.name, "wasm", &shipped_image("plugins", plugin.name).await?)?,
    }
    folder.note(plugin.name)
}

/// Installs the plugin `file` on this machine.
pub(super) async fn install_file(context: &Context, file: &Path) -> Result<()> {
    take(&Folder::of(&context.data()?)?, file, &OnceCell::new()).await.map(drop)
}

/// Installs a user-supplied plugin, named after its file.
async fn take(folder: &Folder, file: &Path, python: &OnceCell<()>) -> Result<String> {
    let name = file.file_stem().and_then(|name| name.to_str()).unwrap_or_default();
    let ending = file.extension().and_then(|ending| ending.to_str()).unwrap_or_default();
    if !FILE_EXTENSIONS.contains(&ending) || Plugin::default().check(name).is_err() {
        let names: Vec<_> = plugins::all().iter().map(|it| it.name).collect();
        return Err(Error::invalid(format!(
            "{}: is neither a plugin that ships with althing ({}) nor a file NAME.py or NAME.wasm, where \
             NAME has 1 to 64 of the characters a-z, 0-9, - and _",
            file.display(),
            names.join(", ")
        )));
    }
    let bytes = read_within(file, althing_protocol::limits::IMAGE_BYTES_MAX)?;
    refuse_app(file, &bytes, "a plugin")?;
    if let Some(foreign) = Foreign::read(&bytes) {
        return Err(Error::invalid(format!(
            "{}: is a {}, not a plugin; `althing inspect` tells how to run it",
            file.display(),
            foreign.kind
        )));
    }
    if (name, ending) == (INTERPRETER, "wasm") {
        folder.put_interpreter(&bytes)?;
        return Ok(name.to_owned());
    }
    if ending == "py" {
        provide(folder, python).await?;
    } else if let Ok(program) = althing_sandbox::inspect(&bytes) {
        return Err(Error::invalid(format!(
            "{}: is a replicated program ({}), not a plugin; install it with `althing deploy`",
            file.display(),
            program.kind
        )));
    }
    folder.put(name, ending, &bytes)?;
    Ok(name.to_owned())
}

/// After an upgrade, switches to this binary's precompiled interpreter, since a small board could not recompile the old
/// one.
pub(super) async fn renew_interpreter(data: &Path) -> Result<()> {
    let Some(compiled) = bundle::compiled_interpreter()? else { return Ok(()) };
    let folder = Folder::of(data)?;
    let is_old = folder.interpreter().is_some_and(|installed| installed != compiled);
    if is_old { provide(&folder, &OnceCell::new()).await } else { Ok(()) }
}

/// Installs the Python interpreter. `python` ensures that a command builds it at most once.
async fn provide(folder: &Folder, python: &OnceCell<()>) -> Result<()> {
    let put = async || folder.put_interpreter(&shipped_image("plugins", INTERPRETER).await?);
    python.get_or_try_init(put).await.copied()
}
