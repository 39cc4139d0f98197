//! Transforms of ABI v0: plain WebAssembly modules, not components, that change a stream of bytes.

use althing_protocol::{Error, Result};
use wasm_encoder::{ExportKind, ExportSection, Module, RawSection};
use wasmparser::{BinaryReaderError, ExportSectionReader, ExternalKind, Parser, Payload};

/// The required exports of a transform.
const EXPORTS: [&str; 4] = ["memory", "alloc", "dealloc", "process"];
/// The optional exports that the host calls.
const OPTIONAL_EXPORTS: [&str; 3] = ["configure", "finish", "refusal"];
/// The prefix of the custom sections in which the SDK describes the worlds of components.
const WORLDS: &str = "component-type";

/// Whether `image` is the module of a transform.
pub(crate) fn is_transform(image: &[u8]) -> bool {
    Parser::is_core_wasm(image) && EXPORTS.iter().all(|name| has_export(image, name))
}

/// Whether `module` exports `name`. A later step refuses malformed modules.
pub(crate) fn has_export(module: &[u8], name: &str) -> bool {
    Parser::new(0).parse_all(module).any(|part| match part {
        Ok(Payload::ExportSection(exports)) => {
            exports.into_iter().flatten().any(|export| export.name == name)
        }
        _ => false,
    })
}

/// Returns an error message if `module` has imports, which transforms may not have.
pub(crate) fn refusal(module: &[u8]) -> Option<String> {
    let mut names = Vec::new();
    for payload in Parser::new(0).parse_all(module) {
        if let Ok(Payload::ImportSection(imports)) = payload {
            let imports = imports.into_imports().flatten();
            names.extend(imports.map(|import| format!("`{}` of `{}`", import.name, import.module)));
        }
    }
    (!names.is_empty()).then(|| {
        format!(
            "imports {}, and a transform may import nothing; remove the code that calls it",
            names.join(", ")
        )
    })
}

/// The package of the transform `name`: the compiled module without the SDK's component exports and sections.
pub(crate) fn package(name: &str, module: &[u8]) -> Result<Vec<u8>> {
    if let Some(refusal) = refusal(module) {
        return Err(Error::invalid(format!("{name}: {refusal}")));
    }
    without_components(module)
        .map_err(|e| Error::invalid(format!("{name}: the compiled module is not valid: {e}")))
}

fn without_components(module: &[u8]) -> Result<Vec<u8>, BinaryReaderError> {
    let mut package = Module::new();
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ExportSection(exports) => {
                package.section(&own(exports)?);
            }
            Payload::CustomSection(section) if section.name().starts_with(WORLDS) => {}
            payload => {
                if let Some((id, range)) = payload.as_section() {
                    package.section(&RawSection { id, data: &module[range] });
                }
            }
        }
    }
    Ok(package.finish())
}

/// Keeps only the `exports` that belong to the ABI of transforms.
fn own(exports: ExportSectionReader<'_>) -> Result<ExportSection, BinaryReaderError> {
    let mut own = ExportSection::new();
    for export in exports {
        let export = export?;
        let kind = match export.kind {
            ExternalKind::Func => ExportKind::Func,
            ExternalKind::Memory => ExportKind::Memory,
            _ => continue,
        };
        if EXPORTS.iter().chain(&OPTIONAL_EXPORTS).any(|name| *name == export.name) {
            own.export(export.name, kind, export.index);
        }
    }
    Ok(own)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn module(items: &str) -> Vec<u8> {
        let text = format!(
            r#"(module {items}
  (memory (export "memory") 1)
  (global (export "__heap_base") i32 (i32.const 1024))
  (func (export "alloc") (param i32) (result i32) (i32.const 8))
  (func (export "dealloc") (param i32 i32))
  (func (export "cabi_realloc") (param i32 i32 i32 i32) (result i32) unreachable)
  (func (export "process") (param i32 i32) (result i64) (i64.const 0))
  (func (export "finish") (result i64) (i64.const 0))
  (@custom "component-type:contract" "a world")
  (@custom "kept" "a note"))"#
        );
        wat::parse_str(text).unwrap()
    }

    #[test]
    fn packaging_strips_component_exports_and_sections() {
        let package = package("x", &module("")).unwrap();
        wasmparser::Validator::new().validate_all(&package).unwrap();
        let mut exports = Vec::new();
        let mut notes = Vec::new();
        for payload in Parser::new(0).parse_all(&package) {
            match payload.unwrap() {
                Payload::ExportSection(section) => {
                    exports.extend(section.into_iter().map(|export| export.unwrap().name));
                }
                Payload::CustomSection(section) => notes.push(section.name().to_owned()),
                _ => {}
            }
        }
        assert_eq!(exports, ["memory", "alloc", "dealloc", "process", "finish"]);
        assert_eq!(notes, ["kept"]);
        assert_eq!(super::package("x", &package).unwrap(), package);
    }

    #[test]
    fn import_is_rejected_and_named_in_the_error() {
        let module = module(r#"(import "althing:contract/db@0.1.0" "get" (func))"#);
        let message = package("x", &module).unwrap_err().message;
        assert!(
            message.starts_with("x: imports `get` of `althing:contract/db@0.1.0`"),
            "{message}"
        );
    }

    #[test]
    fn only_a_module_with_all_exports_is_a_transform() {
        assert!(is_transform(&module("")));
        let component = wat::parse_str("(component (core module (memory (export \"memory\") 1)))");
        let part = wat::parse_str("(module (memory (export \"memory\") 1))");
        for other in [component.unwrap(), part.unwrap(), b"text".to_vec(), Vec::new()] {
            assert!(!is_transform(&other));
        }
    }
}
