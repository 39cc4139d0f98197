//! Builds a diagnostic report on an image, even an invalid one.

use crate::{
    config,
    inspect::{self, Kind},
    interfaces, meter,
};
use althing_protocol::SEMANTICS;
use std::ops::Range;
use wasmparser::{
    BinaryReaderError, ComponentExternalKind, Encoding, KnownCustom, Name, NameSectionReader,
    Parser, Payload, Validator,
};

/// Summary of an image's contents and any validation errors.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The image's kind. `None` if the image is refused.
    pub kind: Option<Kind>,
    /// Image size in bytes.
    pub bytes: u64,
    /// The imported interfaces, with their versions.
    pub imports: Vec<Import>,
    /// Names of all exports.
    pub exports: Vec<String>,
    /// The optional exports present, which change how the image is run.
    pub optional_exports: Vec<String>,
    /// The number of core modules, including those of nested components.
    pub modules: u32,
    /// Number of functions defined by the core modules.
    pub functions: u32,
    /// The largest function.
    pub largest_function: Option<Function>,
    /// Initial linear memory size, in bytes.
    pub memory_bytes_min: u64,
    /// The reasons to refuse the image, without duplicates. Empty if the image is accepted.
    pub refusals: Vec<String>,
}

/// An interface that an image imports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Import {
    /// The interface name, including its version.
    pub name: String,
    /// Whether the image's kind may import the interface, and the types match.
    pub offered: bool,
}

/// A function of a core module.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Function {
    /// Index of the core module within the image.
    pub module: u32,
    /// Index of the function within its module.
    pub index: u32,
    /// The function's name, unless names were stripped.
    pub name: Option<String>,
    /// Body size in bytes.
    pub bytes: u64,
}

/// Reports on `bytes`, which need not be a valid component.
///
/// Unlike [`inspect`](crate::inspect()), this checks every function and continues after the first error.
pub fn report(bytes: &[u8]) -> Report {
    let mut report = Report { bytes: bytes.len() as u64, ..Report::default() };
    if let Err(error) = inspect::check_header(bytes) {
        report.refuse(error.message);
        return report;
    }
    if let Err(error) = Walk::default().read(bytes, &mut report) {
        report.refuse(inspect::malformed(error).message);
    }
    let world = interfaces::world(SEMANTICS, &report.exports);
    report.optional_exports = world.optional(&report.exports);
    match Validator::new_with_features(config::features()).validate_all(bytes) {
        Ok(types) => {
            let mut refusals = Vec::new();
            for import in &mut report.imports {
                let checked = world.check_import(types.as_ref(), &import.name);
                import.offered = checked.is_ok();
                refusals.extend(checked.err());
            }
            refusals.extend(world.check_exports(types.as_ref(), &report.exports).err());
            refusals.into_iter().for_each(|error| report.refuse(error.message));
        }
        Err(error) => report.refuse(inspect::malformed(error).message),
    }
    // The checks above do not cover counts, sizes or the meter's limits.
    let inspected = inspect::inspect(bytes).and_then(|inspection| {
        report.memory_bytes_min = inspection.memory_bytes_min;
        meter::meter(bytes).map(|_| inspection.kind)
    });
    match inspected {
        Ok(kind) if report.refusals.is_empty() => report.kind = Some(kind),
        Ok(_) => {}
        Err(error) => report.refuse(error.message),
    }
    report
}

impl Report {
    fn refuse(&mut self, reason: String) {
        if !self.refusals.contains(&reason) {
            self.refusals.push(reason);
        }
    }
}

/// Parser state while traversing all sections.
#[derive(Default)]
struct Walk {
    /// Current nesting depth of components and modules.
    depth: u32,
    /// Number of imported functions, which precede defined ones in the index space.
    imported: u32,
    /// Number of function bodies seen in the current module.
    defined: u32,
}

impl Walk {
    fn read(&mut self, bytes: &[u8], report: &mut Report) -> Result<(), BinaryReaderError> {
        for payload in Parser::new(0).parse_all(bytes) {
            match payload? {
                Payload::Version { encoding, .. } => {
                    self.depth += 1;
                    if encoding == Encoding::Module {
                        report.modules += 1;
                        (self.imported, self.defined) = (0, 0);
                    }
                }
                Payload::End(_) => self.depth = self.depth.saturating_sub(1),
                Payload::ImportSection(imports) => {
                    for import in imports.into_imports() {
                        let function = matches!(import?.ty, wasmparser::TypeRef::Func(_));
                        self.imported += u32::from(function);
                    }
                }
                Payload::CodeSectionEntry(body) => self.function(body.range(), report),
                Payload::CustomSection(section) => {
                    if let KnownCustom::Name(names) = section.as_known() {
                        self.names(names, report);
                    }
                }
                Payload::ComponentImportSection(imports) if self.depth == 1 => {
                    for import in imports {
                        let named = inspect::named(&import?);
                        let import = named.map(|name| Import { name, offered: false });
                        report.imports.extend(import);
                    }
                }
                Payload::ComponentExportSection(exports) if self.depth == 1 => {
                    for export in exports {
                        let export = export?;
                        if export.kind != ComponentExternalKind::Type {
                            report.exports.push(export.name.name.to_owned());
                        }
                    }
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn function(&mut self, body: Range<usize>, report: &mut Report) {
        let bytes = body.len() as u64;
        if report.largest_function.as_ref().is_none_or(|largest| bytes > largest.bytes) {
            let index = self.imported.saturating_add(self.defined);
            let module = report.modules.saturating_sub(1);
            report.largest_function = Some(Function { module, index, name: None, bytes });
        }
        self.defined += 1;
        report.functions += 1;
    }

    /// Finds the name of the largest function. The name section follows the bodies. Malformed names are ignored.
    fn names(&self, names: NameSectionReader<'_>, report: &mut Report) {
        let module = report.modules.saturating_sub(1);
        let Some(largest) = report.largest_function.as_mut() else { return };
        if largest.module != module {
            return;
        }
        for names in names.into_iter().flatten() {
            let Name::Function(names) = names else { continue };
            let name = names.into_iter().flatten().find(|name| name.index == largest.index);
            largest.name = name.map(|name| name.name.to_owned()).or(largest.name.take());
        }
    }
}
