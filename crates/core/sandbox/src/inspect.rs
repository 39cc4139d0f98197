//! Inspects a component before it is compiled: its kind, its imports and exports, its size.
//!
//! The result depends only on the bytes, so every node refuses the same images with the same messages.

use crate::{
    bounds::Bounds,
    census::{Census, ResourceCounts},
    config, interfaces,
};
use althing_protocol::{Error, SEMANTICS, limits::IMAGE_BYTES_MAX};
use std::fmt;
use wasmparser::{
    BinaryReaderError, ComponentExternalKind, ComponentImport, ComponentTypeRef, Parser, Payload,
    TypeBounds, Validator, types::TypesRef,
};

/// The kind of a package, derived from its exports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Exports `apply` and `query`: a program with a keyspace of its own.
    Contract,
    /// Exports `init`, `handle`, `message-contract` and `state-contract`: code shared by many actors, each with its own
    /// state.
    Actor,
    /// Exports `decide`: a program that chooses where capsule contents are stored. Needs semantics 2.
    Placement,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Contract => "contract",
            Self::Actor => "actor",
            Self::Placement => "placement",
        })
    }
}

/// The result of [`inspect`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Inspection {
    /// The component's kind.
    pub kind: Kind,
    /// Names of the imported interfaces.
    pub imports: Vec<String>,
    /// Names of all exports.
    pub exports: Vec<String>,
    /// The optional exports that the component provides.
    pub optional_exports: Vec<String>,
    /// Initial linear memory size, in bytes.
    pub memory_bytes_min: u64,
}

impl Inspection {
    /// Whether the component has the export `migrate`.
    pub fn has_migration(&self) -> bool {
        let names = [interfaces::MIGRATION, interfaces::ACTOR_MIGRATION];
        self.exports.iter().any(|export| names.contains(&export.as_str()))
    }
}

/// Inspects the component `bytes` under the newest semantics version.
///
/// Function bodies are validated later, when the component is compiled.
///
/// # Errors
/// `invalid`, with the component's defect and a remedy.
pub fn inspect(bytes: &[u8]) -> Result<Inspection, Error> {
    inspect_under(SEMANTICS, bytes)
}

/// Like [`inspect`], with the worlds and error messages of the version `semantics`.
pub fn inspect_under(semantics: u32, bytes: &[u8]) -> Result<Inspection, Error> {
    check_header(bytes)?;
    let mut survey = Survey::default();
    let mut validator = Validator::new_with_features(config::features());
    let mut parser = Parser::new(0);
    parser.set_features(config::features());
    let mut inspection = None;
    for payload in parser.parse_all(bytes) {
        let payload = payload.map_err(malformed)?;
        survey.visit(&payload)?;
        if let Some(made) = survey.census.total {
            let types = validator.types(0).ok_or_else(|| Error::invalid("component: empty"))?;
            inspection = Some(survey.conclude(semantics, types, made)?);
        }
        validator.payload(&payload).map_err(malformed)?;
    }
    inspection.ok_or_else(|| Error::invalid("component: it has no end"))
}

/// The error for bytes that are not a valid component.
pub(crate) fn malformed(error: BinaryReaderError) -> Error {
    Error::invalid(format!(
        "component: not valid, or uses a proposal that is not offered: {} (at offset {})",
        error.message(),
        error.offset()
    ))
}

/// Refuses `bytes` if they are too long or lack the header of a component.
pub(crate) fn check_header(bytes: &[u8]) -> Result<(), Error> {
    if bytes.len() > IMAGE_BYTES_MAX {
        return Err(Error::invalid(format!(
            "component: {} bytes, the limit is {IMAGE_BYTES_MAX}; strip it, and build it for size",
            bytes.len()
        )));
    }
    if Parser::is_component(bytes) {
        return Ok(());
    }
    if Parser::is_core_wasm(bytes) {
        return Err(Error::invalid(
            "component: this is a core module; make a component of it with `wasm-tools component \
             new module.wasm -o component.wasm`, or build the project with `althing build`",
        ));
    }
    Err(Error::invalid("component: this is not WebAssembly; wants a component (.wasm)"))
}

/// The name of `import`, unless it is a type alias. A world imports such aliases when it uses an interface's types, and
/// they need nothing from the host.
pub(crate) fn named(import: &ComponentImport<'_>) -> Option<String> {
    let is_alias = matches!(import.ty, ComponentTypeRef::Type(TypeBounds::Eq(_)));
    (!is_alias).then(|| import.name.name.to_owned())
}

/// The names and counts collected from a component's sections.
#[derive(Default)]
struct Survey {
    imports: Vec<String>,
    exports: Vec<String>,
    census: Census,
    bounds: Bounds,
}

impl Survey {
    /// Records and checks `payload`.
    fn visit(&mut self, payload: &Payload<'_>) -> Result<(), Error> {
        match payload {
            Payload::ComponentImportSection(imports) if self.census.is_outermost() => {
                for import in imports.clone() {
                    self.imports.extend(named(&import.map_err(malformed)?));
                }
            }
            Payload::ComponentExportSection(exports) if self.census.is_outermost() => {
                for export in exports.clone() {
                    let export = export.map_err(malformed)?;
                    if export.kind != ComponentExternalKind::Type {
                        self.exports.push(export.name.name.to_owned());
                    }
                }
            }
            _ => {}
        }
        self.bounds.visit(payload)?;
        self.census.visit(payload)
    }

    /// Checks the fully read component against its world. `types` has the types of its imports and exports.
    fn conclude(
        &self,
        semantics: u32,
        types: TypesRef<'_>,
        made: ResourceCounts,
    ) -> Result<Inspection, Error> {
        let world = interfaces::world(semantics, &self.exports);
        for name in &self.imports {
            world.check_import(types, name)?;
        }
        world.check_exports(types, &self.exports)?;
        Ok(Inspection {
            kind: world.kind,
            imports: self.imports.clone(),
            exports: self.exports.clone(),
            optional_exports: world.optional(&self.exports),
            memory_bytes_min: made.memory_bytes,
        })
    }
}
