//! What a core module imports, defines and exports.

use super::{BySort, Linked, Obstacle, Sort};
use wasmparser::{Parser, Payload, TypeRef};

#[derive(Default)]
pub(super) struct Outline<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) imports: Vec<Import<'a>>,
    pub(super) defined: BySort<u32>,
    pub(super) exports: Vec<Export<'a>>,
    pub(super) has_start: bool,
}

pub(super) struct Import<'a> {
    pub(super) module: &'a str,
    pub(super) name: &'a str,
    pub(super) sort: Sort,
}

pub(super) struct Export<'a> {
    pub(super) name: &'a str,
    pub(super) sort: Sort,
    pub(super) index: u32,
}

impl<'a> Outline<'a> {
    pub(super) fn of(bytes: &'a [u8]) -> Linked<Self> {
        let mut outline = Self { bytes, ..Self::default() };
        for payload in Parser::new(0).parse_all(bytes) {
            match payload? {
                Payload::ImportSection(imports) => {
                    for import in imports.into_imports() {
                        let wasmparser::Import { module, name, ty } = import?;
                        outline.imports.push(Import { module, name, sort: sort_of(ty)? });
                    }
                }
                Payload::FunctionSection(all) => outline.defined[Sort::Function] = all.count(),
                Payload::TableSection(all) => outline.defined[Sort::Table] = all.count(),
                Payload::MemorySection(all) => outline.defined[Sort::Memory] = all.count(),
                Payload::GlobalSection(all) => outline.defined[Sort::Global] = all.count(),
                Payload::ExportSection(exports) => {
                    for export in exports {
                        let wasmparser::Export { name, kind, index } = export?;
                        outline.exports.push(Export { name, sort: kind.try_into()?, index });
                    }
                }
                Payload::StartSection { .. } => outline.has_start = true,
                _ => {}
            }
        }
        Ok(outline)
    }
}

pub(super) fn sort_of(ty: TypeRef) -> Result<Sort, Obstacle> {
    match ty {
        TypeRef::Func(_) => Ok(Sort::Function),
        TypeRef::Table(_) => Ok(Sort::Table),
        TypeRef::Memory(_) => Ok(Sort::Memory),
        TypeRef::Global(_) => Ok(Sort::Global),
        TypeRef::Tag(_) | TypeRef::FuncExact(_) => Err(Obstacle::Undefined),
    }
}
