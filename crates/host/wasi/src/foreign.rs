//! Classifies third-party WebAssembly binaries by their imports and exports.

use std::fmt;
use wasmparser::{ComponentTypeRef, Parser, Payload, TypeBounds, Validator, WasmFeatures};

/// The import module name for WASI preview 1.
const PREVIEW_1: &str = "wasi_snapshot_preview1";
/// All standard preview 1 functions. Some runtimes add others to the same module, such as `sock_open`.
const PREVIEW_1_FUNCTIONS: &str = "args_get args_sizes_get clock_res_get clock_time_get environ_get \
    environ_sizes_get fd_advise fd_allocate fd_close fd_datasync fd_fdstat_get fd_fdstat_set_flags \
    fd_fdstat_set_rights fd_filestat_get fd_filestat_set_size fd_filestat_set_times fd_pread \
    fd_prestat_dir_name fd_prestat_get fd_pwrite fd_read fd_readdir fd_renumber fd_seek fd_sync fd_tell \
    fd_write path_create_directory path_filestat_get path_filestat_set_times path_link path_open \
    path_readlink path_remove_directory path_rename path_symlink path_unlink_file poll_oneoff proc_exit \
    proc_raise random_get sched_yield sock_accept sock_recv sock_send sock_shutdown";
/// The WASI 0.2 packages in the `wasi:cli/command` world.
const COMMAND_PACKAGES: [&str; 6] = ["cli", "clocks", "filesystem", "io", "random", "sockets"];
/// A command module's entry point.
pub(crate) const START: &str = "_start";

/// A module or component that was not made for Althing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Foreign {
    /// The detected kind.
    pub kind: Kind,
    /// Why the binary cannot run as a command and what to do, or `None` if it is runnable.
    pub refusal: Option<String>,
}

/// The kinds of [`Foreign`] WebAssembly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A module with `_start`.
    Preview1Command,
    /// A component that exports `wasi:cli/run`.
    Command,
    /// A module that uses WASI, and has no `_start`.
    Library,
    /// A component that exports a handler of `wasi:http`.
    HttpHandler,
    /// A module that needs its generated JavaScript glue code.
    ForJavaScript,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Preview1Command => "WASI command (preview 1)",
            Self::Command => "WASI command",
            Self::Library => "WASI library",
            Self::HttpHandler => "WASI HTTP handler",
            Self::ForJavaScript => "module for JavaScript",
        })
    }
}

impl Foreign {
    /// Classifies `image`. Returns `None` for Althing guests and unrecognised binaries.
    pub fn read(image: &[u8]) -> Option<Self> {
        let outline = Outline::read(image)?;
        let kind = outline.kind(Parser::is_core_wasm(image))?;
        let refusal = match kind {
            Kind::Preview1Command | Kind::Command => outline.misfit().or_else(|| Self::engine_refusal(image)),
            Kind::Library => Some(
                "it has no `main`, so there is nothing to run; build a program, not a library".into(),
            ),
            Kind::HttpHandler => Some(
                "it only answers web requests; install it as an app with `althing extension install`"
                    .into(),
            ),
            Kind::ForJavaScript => Some(
                "it runs only beside its JavaScript; build it for WASI, with `--target wasm32-wasip2` \
                 in Rust, `GOOS=wasip1` in Go, or wasi-sdk in C"
                    .into(),
            ),
        };
        Some(Self { kind, refusal })
    }

    /// Returns why the engine would reject `image`, or `None` if it is valid.
    pub fn engine_refusal(image: &[u8]) -> Option<String> {
        let mut validator = Validator::new_with_features(althing_plugins::unreplicated_features());
        let error = validator.validate_all(image).err()?;
        Some(match Validator::new_with_features(WasmFeatures::all()).validate_all(image) {
            Ok(_) => format!(
                "it uses a feature of WebAssembly that is off here ({}); build it without threads, \
                 64-bit memories, legacy exceptions and proposals newer than WebAssembly 3.0",
                error.message()
            ),
            Err(error) => {
                format!("it is damaged ({}); build or download it again", error.message())
            }
        })
    }
}

enum Import<'a> {
    Function { module: &'a str, name: &'a str },
    Interface(&'a str),
}

impl Import<'_> {
    fn is_offered(&self) -> bool {
        match *self {
            Self::Function { module, name } => {
                module == PREVIEW_1 && PREVIEW_1_FUNCTIONS.split(' ').any(|known| known == name)
            }
            Self::Interface(name) => {
                let package = name.strip_prefix("wasi:").and_then(|rest| rest.split('/').next());
                package.is_some_and(|package| COMMAND_PACKAGES.contains(&package)) && is_0_2(name)
            }
        }
    }

    /// Whether this import comes from Go, wasm-bindgen or Emscripten JavaScript glue.
    fn is_javascript(&self) -> bool {
        let Self::Function { module, name } = *self else { return false };
        ["go", "gojs", "wbg"].contains(&module)
            || module.ends_with(".js")
            || name.starts_with("__wbindgen")
            || name.contains("emscripten_")
    }
}

impl fmt::Display for Import<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Function { module, name } => write!(f, "{name:?} of {module:?}"),
            Self::Interface(name) => write!(f, "{name:?}"),
        }
    }
}

fn is_0_2(interface: &str) -> bool {
    interface.split_once('@').is_some_and(|(_, it)| it.starts_with("0.2.") && !it.contains('-'))
}

/// The imports and exports of the outermost module or component.
#[derive(Default)]
struct Outline<'a> {
    imports: Vec<Import<'a>>,
    exports: Vec<&'a str>,
    /// Whether any module, even a nested one, defines a shared memory.
    shares_memory: bool,
}

impl<'a> Outline<'a> {
    /// Parses imports and exports, tolerating truncation. Returns `None` if `image` is not WebAssembly.
    fn read(image: &'a [u8]) -> Option<Self> {
        let mut outline = None::<Self>;
        let mut depth = 0_u32;
        for payload in Parser::new(0).parse_all(image).map_while(Result::ok) {
            match payload {
                Payload::Version { .. } => depth += 1,
                Payload::End(_) => depth = depth.saturating_sub(1),
                Payload::MemorySection(memories) => {
                    let mut memories = memories.into_iter().map_while(Result::ok);
                    outline.get_or_insert_default().shares_memory |= memories.any(|it| it.shared);
                }
                section if depth == 1 => outline.get_or_insert_default().add(section),
                _ => {}
            }
        }
        outline
    }

    fn add(&mut self, section: Payload<'a>) {
        match section {
            Payload::ImportSection(imports) => {
                let imports = imports.into_imports().map_while(Result::ok);
                self.imports.extend(
                    imports.map(|it| Import::Function { module: it.module, name: it.name }),
                );
            }
            Payload::ExportSection(exports) => {
                self.exports.extend(exports.into_iter().map_while(Result::ok).map(|it| it.name));
            }
            Payload::ComponentImportSection(imports) => {
                let imports = imports.into_iter().map_while(Result::ok);
                // A type alias needs nothing from the host.
                let needed = imports
                    .filter(|it| !matches!(it.ty, ComponentTypeRef::Type(TypeBounds::Eq(_))));
                self.imports.extend(needed.map(|it| Import::Interface(it.name.name)));
            }
            Payload::ComponentExportSection(exports) => {
                let exports = exports.into_iter().map_while(Result::ok);
                self.exports.extend(exports.map(|it| it.name.name));
            }
            _ => {}
        }
    }

    fn kind(&self, is_module: bool) -> Option<Kind> {
        let exports = |prefix: &str| self.exports.iter().any(|name| name.starts_with(prefix));
        let is_wasi = |import: &Import<'_>| matches!(import, Import::Function { module, .. } if module.starts_with("wasi_"));
        if self.is_ours() {
            None
        } else if self.imports.iter().any(Import::is_javascript) {
            Some(Kind::ForJavaScript)
        } else if is_module && self.exports.contains(&START) {
            Some(Kind::Preview1Command)
        } else if is_module {
            self.imports.iter().any(is_wasi).then_some(Kind::Library)
        } else if exports("wasi:http/") {
            Some(Kind::HttpHandler)
        } else {
            exports("wasi:cli/run@").then_some(Kind::Command)
        }
    }

    /// Whether the exports are an Althing guest's. Some compilers add a `main` even to ABI v0 transforms and raw-ABI
    /// extensions.
    fn is_ours(&self) -> bool {
        let has = |name| self.exports.contains(name);
        self.exports.iter().any(|name| name.starts_with("althing:"))
            || ["alloc", "dealloc", "process"].iter().all(has)
            || ["plugin_init", "apply", "message-contract"].iter().any(has)
    }

    /// Returns why the command is incompatible with this host, if it is.
    fn misfit(&self) -> Option<String> {
        const REMEDY: &str = "build it for plain WASI 0.2 or preview 1";
        if self.shares_memory {
            return Some("it has a shared memory; build it without threads".into());
        }
        let run = self.exports.iter().find(|name| name.starts_with("wasi:cli/run@"));
        if let Some(run) = run.filter(|run| !is_0_2(run)) {
            return Some(format!("it exports {run:?}, which is another version of WASI; {REMEDY}"));
        }
        let import = self.imports.iter().find(|import| !import.is_offered())?;
        Some(format!("it imports {import}, which a command does not have here; {REMEDY}"))
    }
}
