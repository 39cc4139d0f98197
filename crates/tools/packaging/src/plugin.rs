//! Identifies and validates plugins: components that run on one machine and are not replicated. Here, that includes
//! transforms, extensions and tasks.

use crate::{handler::is_web_handler, transform};
use wasmparser::{
    BinaryReaderError, ComponentExternalKind, ComponentTypeRef, Parser, Payload, TypeBounds,
    Validator,
};

/// The prefix of the interfaces in `wit/driver`.
const OURS: &str = "althing:driver/";
/// The prefix of the WASI interfaces, which language runtimes import.
const WASI: &str = "wasi:";
/// The exported interfaces that decide a plugin's kind. A plugin may export others too.
const KINDS: [&str; 3] = ["driver", "display", "page"];
/// Export that identifies the Python plugin runner.
const INTERPRETER: &str = "interpreter";
/// A transform of ABI v1 exports an interface with this prefix.
const TRANSFORMER: &str = "althing:transform/transformer@1.";
/// The kind of a transform, of either ABI.
const TRANSFORM: &str = "transform";
/// An extension exports an interface with this prefix.
const EXTENSION_START: &str = "althing:extension/start@1.";
/// Prefix of the only non-WASI interface that an extension may import.
const EXTENSION_HOST: &str = "althing:extension/host@1.";
/// An extension with the raw ABI is a core module with this export.
const RAW_INIT: &str = "plugin_init";
/// The only imports allowed in a raw ABI extension.
const RAW_IMPORTS: [&str; 2] = ["spacedrive_call of spacedrive", "spacedrive_log of spacedrive"];
/// The kind of an extension.
const EXTENSION: &str = "extension";
/// A task exports an interface with this prefix.
const TASK_WORK: &str = "althing:task/work@1.";
/// Prefix of the only non-WASI interface that a task may import.
const TASK_HOST: &str = "althing:task/host@1.";
/// The kind of a task.
const TASK: &str = "task";

/// Whether `image` is a component of the world `althing:task`.
pub fn is_task(image: &[u8]) -> bool {
    let mut names = Names::default();
    names.walk(image).is_ok() && names.are_of_task()
}

/// Whether `image` is a component of the world `althing:extension`, a web app, or a module with the raw ABI.
pub fn is_extension(image: &[u8]) -> bool {
    let mut names = Names::default();
    names.walk(image).is_ok() && names.are_of_extension()
}

/// Whether `image` is a component that exports the interface `driver`.
pub(crate) fn is_driver(image: &[u8]) -> bool {
    let mut names = Names::default();
    let exports =
        |names: &Names, wanted| names.exports.iter().any(|n| interface(n) == Some(wanted));
    names.walk(image).is_ok() && exports(&names, "driver") && !exports(&names, INTERPRETER)
}

/// A plugin's kind and validation errors.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Plugin {
    /// The kind, for display, such as `driver`.
    pub kind: String,
    /// The reasons why the plugin cannot run. Empty if it is accepted.
    pub refusals: Vec<String>,
}

impl Plugin {
    /// Reads the component or module `image`. `None` if it lacks the exports of a plugin.
    pub fn read(image: &[u8]) -> Option<Self> {
        if transform::is_transform(image) {
            return Some(Self::checked(TRANSFORM, image, transform::refusal(image)));
        }
        let mut names = Names::default();
        let walked = names.walk(image);
        if names.exports.iter().any(|name| name.starts_with(TRANSFORMER)) {
            let refusal =
                |name: &String| format!("imports `{name}`, and a transform may import nothing");
            return Some(Self::checked(TRANSFORM, image, names.imports.first().map(refusal)));
        }
        if names.are_of_extension() {
            let remedy = match Parser::is_core_wasm(image) {
                true => "import only spacedrive_call and spacedrive_log of the module `spacedrive`",
                false => "call an operation instead",
            };
            return Some(Self::hosted(EXTENSION, image, &names.imports, remedy));
        }
        if names.are_of_task() {
            let remedy = "use the job's functions instead";
            return Some(Self::hosted(TASK, image, &names.imports, remedy));
        }
        let exported: Vec<_> = names.exports.iter().filter_map(|name| interface(name)).collect();
        if exported.is_empty() {
            return None;
        }
        let mut refusals = Vec::new();
        if let Err(error) = walked.and_then(|()| Validator::new().validate_all(image).map(drop)) {
            refusals.push(not_valid("component", &error));
        }
        let foreign = names.imports.iter().filter(|name| !Self::is_offered(name));
        refusals.extend(foreign.map(|name| {
            format!(
                "component: imports `{name}`, which is for programs of a realm, not for plugins"
            )
        }));
        let kinds: Vec<_> = KINDS.into_iter().filter(|kind| exported.contains(kind)).collect();
        let kind = match exported.contains(&INTERPRETER) {
            true => "interpreter for Python".to_owned(),
            false => kinds.join(", "),
        };
        if kind.is_empty() {
            refusals.push(format!("component: exports none of {}", KINDS.join(", ")));
        }
        Some(Self { kind, refusals })
    }

    /// Validates `image`. `imports` holds the errors already found in its imports.
    fn checked(kind: &str, image: &[u8], imports: impl IntoIterator<Item = String>) -> Self {
        let form = if Parser::is_core_wasm(image) { "module" } else { "component" };
        let invalid = Validator::new().validate_all(image).err().map(|it| not_valid(form, &it));
        let imports = imports.into_iter().map(|why| format!("{form}: {why}"));
        Self { kind: kind.to_owned(), refusals: invalid.into_iter().chain(imports).collect() }
    }

    /// Validates an extension or task. `remedy` is the advice shown for an unsupported import.
    fn hosted(kind: &str, image: &[u8], imports: &[String], remedy: &str) -> Self {
        let guest = Self { kind: kind.to_owned(), refusals: Vec::new() };
        let foreign = imports.iter().filter(|name| !guest.offers(name));
        let refusal = |name| format!("imports `{name}`, which {kind}s cannot use; {remedy}");
        Self::checked(kind, image, foreign.map(refusal))
    }

    /// Whether the plugin is an extension.
    pub fn is_extension(&self) -> bool {
        self.kind == EXTENSION
    }

    /// Whether the plugin is a task.
    pub fn is_task(&self) -> bool {
        self.kind == TASK
    }

    /// Returns whether the host for this kind of plugin provides the interface `name`.
    pub fn offers(&self, name: &str) -> bool {
        match self.kind.as_str() {
            EXTENSION if RAW_IMPORTS.contains(&name) => true,
            EXTENSION => name.starts_with(EXTENSION_HOST) || name.starts_with(WASI),
            TASK => name.starts_with(TASK_HOST) || name.starts_with(WASI),
            _ => Self::is_offered(name),
        }
    }

    /// Whether the plugin is a transform, of either ABI.
    pub fn is_transform(&self) -> bool {
        self.kind == TRANSFORM
    }

    /// Whether a machine offers the interface `name` to plugins.
    pub fn is_offered(name: &str) -> bool {
        let last = name.split('@').next().and_then(|path| path.rsplit('/').next());
        name.starts_with(OURS)
            || name.starts_with(WASI)
            || matches!(last, Some("i2c" | "spi" | "uart"))
    }
}

fn not_valid(what: &str, error: &BinaryReaderError) -> String {
    format!("{what}: not valid: {} (at offset {})", error.message(), error.offset())
}

/// `name` without its package and version, if it is an interface of `wit/driver`.
fn interface(name: &str) -> Option<&str> {
    name.strip_prefix(OURS)?.split('@').next()
}

/// The outermost component's imports and exports. For a core module, its imports and the `plugin_init` export.
#[derive(Default)]
pub(crate) struct Names {
    pub(crate) imports: Vec<String>,
    pub(crate) exports: Vec<String>,
}

impl Names {
    fn are_of_extension(&self) -> bool {
        self.exports.iter().any(|name| name.starts_with(EXTENSION_START) || name == RAW_INIT)
            || is_web_handler(&self.exports)
    }

    fn are_of_task(&self) -> bool {
        self.exports.iter().any(|name| name.starts_with(TASK_WORK))
    }

    pub(crate) fn walk(&mut self, image: &[u8]) -> Result<(), BinaryReaderError> {
        let mut depth = 0_u32;
        for payload in Parser::new(0).parse_all(image) {
            match payload? {
                Payload::Version { .. } => depth += 1,
                Payload::End(_) => depth = depth.saturating_sub(1),
                Payload::ComponentImportSection(imports) if depth == 1 => {
                    for import in imports {
                        let import = import?;
                        // A type alias needs nothing from the host.
                        if !matches!(import.ty, ComponentTypeRef::Type(TypeBounds::Eq(_))) {
                            self.imports.push(import.name.name.to_owned());
                        }
                    }
                }
                Payload::ComponentExportSection(exports) if depth == 1 => {
                    for export in exports {
                        let export = export?;
                        if export.kind == ComponentExternalKind::Instance {
                            self.exports.push(export.name.name.to_owned());
                        }
                    }
                }
                Payload::ImportSection(imports) if depth == 1 => {
                    let imports = imports.into_imports().flatten();
                    self.imports.extend(imports.map(|it| format!("{} of {}", it.name, it.module)));
                }
                Payload::ExportSection(_)
                    if depth == 1 && transform::has_export(image, RAW_INIT) =>
                {
                    self.exports.push(RAW_INIT.to_owned());
                }
                _ => {}
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A component that imports and exports these instances, all empty.
    fn component(imports: &[&str], exports: &[&str]) -> Vec<u8> {
        let imports = imports.iter().map(|name| format!("(import \"{name}\" (instance))"));
        let exports = exports.iter().map(|name| format!("(export \"{name}\" (instance $empty))"));
        let imports = imports.collect::<String>();
        let exports = exports.collect::<String>();
        wat::parse_str(format!("(component {imports} (instance $empty) {exports})")).unwrap()
    }

    #[test]
    fn a_plugin_is_recognised_by_its_exports() {
        let read = |exports: &[&str]| {
            let imports =
                ["althing:driver/i2c@0.1.0", "wasi:clocks/wall-clock@0.2.9", "a:b/spi@1.0.0"];
            Plugin::read(&component(&imports, exports)).map(|plugin| (plugin.kind, plugin.refusals))
        };
        let known = |kind: &str| Some((kind.to_owned(), Vec::new()));
        let [driver, display] = ["althing:driver/driver@0.1.0", "althing:driver/display@0.1.0"];
        assert_eq!(read(&[driver]), known("driver"));
        assert_eq!(read(&[display, driver]), known("driver, display"));
        let interpreter = [driver, "althing:driver/interpreter@0.1.0"];
        assert_eq!(read(&interpreter), known("interpreter for Python"));
        assert_eq!(read(&["althing:contract/migration@0.1.0"]), None);
        assert_eq!(read(&[]), None);
        assert_eq!(Plugin::read(b"no component"), None);
    }

    #[test]
    fn core_module_transform_is_recognised_as_a_plugin() {
        let module = |import: &str, result: &str| {
            let text = format!(
                r#"(module {import} (memory (export "memory") 1) (func (export "dealloc"))
                (func (export "alloc") (result i32) {result}) (func (export "process")))"#
            );
            Plugin::read(&wat::parse_str(text).unwrap()).unwrap()
        };
        let plugin = module("", "(i32.const 8)");
        assert_eq!((plugin.kind.as_str(), plugin.refusals), ("transform", vec![]));
        let refusals = module("(import \"env\" \"now\" (func))", "").refusals;
        assert!(refusals[0].starts_with("module: not valid"), "{refusals:?}");
        assert!(refusals[1].starts_with("module: imports `now` of `env`"), "{refusals:?}");
    }

    #[test]
    fn a_component_can_be_a_transform() {
        let exports = ["althing:transform/transformer@1.0.0"];
        let plugin = Plugin::read(&component(&[], &exports)).unwrap();
        assert!(plugin.is_transform() && plugin.refusals.is_empty(), "{plugin:?}");
        let plugin = Plugin::read(&component(&["wasi:io/poll@0.2.9"], &exports)).unwrap();
        assert!(plugin.refusals[0].contains("imports `wasi:io/poll@0.2.9`"), "{plugin:?}");
    }

    #[test]
    fn an_extension_may_import_its_host_and_wasi() {
        let imports =
            ["althing:extension/host@1.0.0", "wasi:io/poll@0.2.0", "althing:driver/i2c@0.1.0"];
        let image = component(&imports, &["althing:extension/start@1.0.0"]);
        assert!(is_extension(&image) && !is_extension(&component(&imports, &[])));
        assert!(is_extension(&component(&[], &["althing:extension/requests@1.0.0"])));
        let refusals = Plugin::read(&image).unwrap().refusals;
        assert!(refusals.len() == 1 && refusals[0].contains("i2c"), "{refusals:?}");
    }

    #[test]
    fn an_unsupported_plugin_is_rejected_with_a_reason() {
        let refused = |image: &[u8], words: &str| {
            let refusals = Plugin::read(image).unwrap().refusals;
            assert!(refusals.len() == 1 && refusals[0].contains(words), "{refusals:?}");
        };
        let driver = "althing:driver/driver@0.1.0";
        refused(&component(&["althing:contract/db@0.1.0"], &[driver]), "for programs of a realm");
        refused(&component(&[], &["althing:driver/memory@0.1.0"]), "none of driver, display, page");
        let mut cut = component(&[], &[driver]);
        cut.extend([1, 200]);
        refused(&cut, "not valid");
    }
}
