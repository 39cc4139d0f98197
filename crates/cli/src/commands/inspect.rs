//! `althing inspect`.

use crate::{
    package::handler,
    prelude::*,
    values::{file_error, file_head},
};
use althing_client::shell_word;
use althing_extensions::provides_import;
use althing_packaging::{Plugin, WebHandler};
use althing_protocol::{Hash, limits};
use althing_sandbox::{Import, Report};
use althing_tasks::limits::{PACKAGE_BYTES_DEFAULT, PACKAGE_BYTES_MAX};
use althing_wasi::Foreign;
use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

/// Header of a core Wasm module. Components have the same magic bytes but a different version.
const MODULE_HEADER: &[u8] = b"\0asm\x01\0\0\0";

/// Show what kind of program a .wasm file is, and how to run it or why it would be refused
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Needs no node. The exit code is 1 when a realm would refuse the program, or a machine the plugin.

Examples:
  althing inspect build/guestbook.wasm
  althing inspect pulldown-cmark.wasm --json")]
pub(crate) struct Args {
    /// A module or a component
    file: PathBuf,
}

pub(crate) fn run(context: &Context, args: &Args) -> Outcome {
    let inspected = read(&args.file)?;
    context.out.show(&inspected.document(), || {
        let mut pairs = inspected.summary();
        pairs.extend(inspected.next(&shell_word(&args.file.to_string_lossy())));
        fields(&pairs) + &inspected.refusals()
    })?;
    verdict(inspected.is_accepted())
}

/// Reads and inspects `file`.
pub(super) fn read(file: &Path) -> Result<Inspected> {
    let image = file_head(file, PACKAGE_BYTES_MAX as usize)?;
    if image.len() as u64 > PACKAGE_BYTES_MAX {
        return oversized(file, &image).map_err(|error| file_error(file, &error));
    }
    let mut report = althing_sandbox::report(&image);
    let plugin = Plugin::read(&image);
    let handler = WebHandler::read(&image);
    if let Some(handler) = &handler {
        let import = |name: &String| Import { name: name.clone(), offered: provides_import(name) };
        report.imports = handler.imports.iter().map(import).collect();
        report.exports.clone_from(&handler.exports);
        report.refusals = handler::refusals(handler, &image);
    } else if let Some(plugin) = &plugin {
        // A plugin runs on one machine, so the realm's checks do not apply.
        report.refusals.clone_from(&plugin.refusals);
        for import in &mut report.imports {
            import.offered = plugin.offers(&import.name);
        }
    }
    if plugin.as_ref().is_some_and(|it| !it.is_task()) && image.len() > limits::IMAGE_BYTES_MAX {
        report.refusals.push(too_large(limits::IMAGE_BYTES_MAX as u64));
    }
    let foreign = Foreign::read(&image).filter(|_| plugin.is_none());
    if let Some(foreign) = &foreign {
        report.refusals = Vec::from_iter(foreign.refusal.clone());
    }
    let is_module = image.starts_with(MODULE_HEADER);
    Ok(Inspected { report, hash: Hash::of(&image), plugin, handler, foreign, is_module })
}

/// Describes a file that is too large for any kind of program, with no more than its `head` in memory.
fn oversized(file: &Path, head: &[u8]) -> io::Result<Inspected> {
    let metadata = file.metadata()?;
    // A pipe or a device has no size, and cannot be read again.
    if !metadata.is_file() {
        return Err(io::Error::other(too_large(PACKAGE_BYTES_MAX)));
    }
    let bytes = metadata.len();
    let hash = blake3::Hasher::new().update_reader(File::open(file)?.take(bytes))?.finalize();
    Ok(Inspected {
        report: Report { bytes, refusals: vec![too_large(PACKAGE_BYTES_MAX)], ..Report::default() },
        hash: Hash(hash.into()),
        plugin: None,
        handler: None,
        foreign: Foreign::read(head),
        is_module: head.starts_with(MODULE_HEADER),
    })
}

fn too_large(bytes_max: u64) -> String {
    format!("it is larger than {}; strip it, and build it for size", size(bytes_max))
}

/// Says what workers need in order to run the task `name` of `bytes`, if their default limit is too low.
pub(super) fn size_advice(name: &str, bytes: u64) -> Option<String> {
    (bytes > PACKAGE_BYTES_DEFAULT).then(|| {
        format!(
            "it is larger than {}, so a worker needs package_bytes_max = {bytes} in [worker.task.{name}]",
            size(PACKAGE_BYTES_DEFAULT)
        )
    })
}

/// Reads the file without validating it. Reads just enough of an oversized file to detect that.
pub(super) fn image(file: &Path) -> Result<Vec<u8>> {
    file_head(file, limits::IMAGE_BYTES_MAX)
}

/// The result of inspecting a component.
pub(super) struct Inspected {
    report: Report,
    hash: Hash,
    plugin: Option<Plugin>,
    handler: Option<WebHandler>,
    foreign: Option<Foreign>,
    is_module: bool,
}

impl Inspected {
    pub(super) fn is_accepted(&self) -> bool {
        self.report.refusals.is_empty()
    }

    pub(super) fn is_plugin(&self) -> bool {
        self.plugin.is_some()
    }

    /// Returns the install subcommand if this is an extension or task.
    fn installer(&self) -> Option<&'static str> {
        let plugin = self.plugin.as_ref()?;
        let extension = plugin.is_extension().then_some("extension install");
        if plugin.is_task() { Some("job install") } else { extension }
    }

    /// Suggests commands for running `file`. Empty if it would be rejected.
    pub(super) fn next(&self, file: &str) -> Vec<(&'static str, String)> {
        const TRANSFORM: &str = "transform FILE --image";
        let advice = size_advice("NAME", self.report.bytes).filter(|_| self.is_accepted());
        let commands = match self.installer() {
            _ if !self.is_accepted() => Vec::new(),
            _ if advice.is_some() => vec![("as a task", "job install")],
            _ if self.foreign.is_some() => {
                vec![("as a task", "job install"), ("as a transform", TRANSFORM)]
            }
            Some(installer) => vec![("next", installer)],
            None if self.is_transform() => vec![("next", TRANSFORM)],
            None if self.is_plugin() => vec![("next", "plugins install")],
            None => vec![("next", "deploy")],
        };
        let line = |(title, command)| (title, format!("althing {command} {file}"));
        commands.into_iter().map(line).chain(advice.map(|advice| ("note", advice))).collect()
    }

    pub(super) fn is_transform(&self) -> bool {
        self.plugin.as_ref().is_some_and(|plugin| plugin.kind == "transform")
    }

    /// Whether the report lacks structural details, as for foreign Wasm, transforms and raw-ABI extensions.
    fn is_plain(&self) -> bool {
        self.foreign.is_some()
            || self.is_transform()
            || (self.installer().is_some() && self.handler.is_none() && self.report.modules == 0)
    }

    /// Builds the `--json` output.
    pub(super) fn document(&self) -> Value {
        let Self { report, hash, plugin, .. } = self;
        if self.is_plain() {
            let kind = plugin.as_ref().map_or_else(|| self.kind(), |plugin| plugin.kind.clone());
            return json!({
                "kind": kind, "hash": hash.to_string(),
                "bytes": report.bytes, "accepted": self.is_accepted(), "refusals": report.refusals,
            });
        }
        let imports = report.imports.iter();
        let imports = imports.map(|i| json!({ "name": i.name, "offered": i.offered }));
        let kind =
            self.installer().map(|_| self.kind()).or(report.kind.map(|kind| kind.to_string()));
        // The report has no memory figure for plugins.
        let memory = (!self.is_plugin()).then_some(report.memory_bytes_min);
        json!({
            "kind": kind.or_else(|| plugin.is_some().then(|| "plugin".to_owned())),
            "plugin": plugin.as_ref().map(|plugin| &plugin.kind),
            "hash": hash.to_string(),
            "bytes": report.bytes,
            "imports": imports.collect::<Vec<_>>(),
            "exports": report.exports,
            "optional_exports": report.optional_exports,
            "modules": report.modules,
            "functions": report.functions,
            "largest_function": report.largest_function.as_ref().map(|function| json!({
                "module": function.module, "index": function.index, "name": function.name,
                "bytes": function.bytes,
            })),
            "memory_bytes_min": memory,
            "accepted": self.is_accepted(),
            "refusals": report.refusals,
        })
    }

    fn kind(&self) -> String {
        if let Some(foreign) = &self.foreign {
            return foreign.kind.to_string();
        }
        if self.handler.as_ref().is_some_and(WebHandler::is_foreign) {
            return althing_wasi::Kind::HttpHandler.to_string();
        }
        match (&self.plugin, self.report.kind) {
            (Some(plugin), _) if self.installer().is_some() => plugin.kind.clone(),
            (Some(plugin), _) => format!("plugin: {}", plugin.kind),
            (None, Some(kind)) => kind.to_string(),
            (None, None) if self.is_module => "core module of no known kind".to_owned(),
            (None, None) if self.report.modules > 0 => "component of no known kind".to_owned(),
            (None, None) => "none that a realm can run".to_owned(),
        }
    }

    /// Builds the human-readable summary.
    pub(super) fn summary(&self) -> Vec<(&'static str, String)> {
        let report = &self.report;
        let mut pairs = vec![
            ("kind", self.kind()),
            ("hash", self.hash.to_string()),
            ("size", output::size(report.bytes)),
        ];
        if self.is_plain() {
            return pairs;
        }
        let functions = output::number(report.functions.into());
        pairs.push(("code", format!("{functions} functions, core modules {}", report.modules)));
        if !self.is_plugin() {
            let memory = output::size(report.memory_bytes_min);
            pairs.push(("memory", format!("starts with {memory}")));
        }
        if let Some(largest) = &report.largest_function {
            let name = largest.name.clone().unwrap_or_else(|| format!("number {}", largest.index));
            let module = largest.module;
            let size = size(largest.bytes);
            pairs.push(("largest function", format!("{name} of core module {module}, {size}")));
        }
        pairs.push(("imports", imports(&report.imports)));
        pairs.push(("exports", listed(report.exports.clone())));
        if report.kind.is_some() {
            pairs.push(("optional exports", listed(report.optional_exports.clone())));
        }
        pairs
    }

    /// Formats the rejection reasons shown below the summary.
    pub(super) fn refusals(&self) -> String {
        if self.is_accepted() {
            return String::new();
        }
        let is_local = self.is_plugin() || self.foreign.is_some();
        let who = if is_local { "No machine would run it" } else { "A realm would refuse it" };
        let reasons = self.report.refusals.iter();
        let reasons = reasons.map(|reason| format!("\n  {}", output::printable(reason)));
        format!("\n\n{who}:{}", reasons.collect::<String>())
    }
}

fn imports(imports: &[Import]) -> String {
    // Collapse the supported WASI imports into one line, since every language runtime has them.
    let is_wasi = |import: &&Import| import.offered && import.name.starts_with("wasi:");
    let (wasi, own): (Vec<_>, Vec<_>) = imports.iter().partition(is_wasi);
    let refused = |import: &Import| if import.offered { "" } else { " (refused)" };
    let mut names: Vec<_> = own.iter().map(|it| format!("{}{}", it.name, refused(it))).collect();
    names.extend((!wasi.is_empty()).then(|| format!("{} interfaces of wasi", wasi.len())));
    listed(names)
}

fn listed(names: Vec<String>) -> String {
    if names.is_empty() { "none".to_owned() } else { names.join(", ") }
}
