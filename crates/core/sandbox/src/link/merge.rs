//! Merges several core modules into one. Their definitions are concatenated in instantiation order.

use super::{
    BySort, Item, Linked, Obstacle, Sort,
    outline::{Outline, sort_of},
};
use crate::limits;
use std::collections::{BTreeSet, HashMap};
use wasm_encoder::{
    CodeSection, ConstExpr, DataCountSection, DataSection, ElementSection, Elements, Encode,
    ExportSection, FunctionSection, GlobalSection, ImportSection, Instruction, MemorySection,
    Module, TableSection, TypeSection,
    reencode::{Reencode, utils},
};
use wasmparser::{Operator, Parser, Payload};

/// Module name for the linked module's function imports, which are named by number.
pub(super) const OUTSIDE: &str = "outside";

/// Accumulates the modules to be linked.
#[derive(Default)]
pub(super) struct Merger<'a> {
    members: Vec<Member<'a>>,
    defined: BySort<u32>,
    /// The component's functions that the linked module imports.
    imports: Vec<u32>,
    exports: Vec<(Sort, u32)>,
}

struct Member<'a> {
    bytes: &'a [u8],
    /// The module's own index spaces.
    items: BySort<Vec<Item>>,
}

impl<'a> Merger<'a> {
    pub(super) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    pub(super) fn imports(&self) -> &[u32] {
        &self.imports
    }

    /// Whether the linked module would still fit into the engine's pool with `module` in it.
    pub(super) fn has_room_for(&self, module: &Outline<'_>) -> bool {
        let total = |sort| self.defined[sort] + module.defined[sort];
        total(Sort::Memory) <= 1 && total(Sort::Table) <= limits::TABLES_MAX
    }

    /// Adds `module`, whose imports are `imported`, and returns its exports. Only functions may come from outside.
    pub(super) fn add(
        &mut self,
        module: &Outline<'a>,
        imported: &[Item],
    ) -> Linked<HashMap<&'a str, Item>> {
        let mut items = BySort::<Vec<Item>>::default();
        for (import, item) in module.imports.iter().zip(imported) {
            items[import.sort].push(*item);
            if let Item::Outside(function) = item {
                self.imports.push(*function);
            }
        }
        for sort in [Sort::Function, Sort::Table, Sort::Memory, Sort::Global] {
            let first = self.defined[sort];
            self.defined[sort] += module.defined[sort];
            items[sort].extend((first..self.defined[sort]).map(Item::Inside));
        }
        let mut exports = HashMap::new();
        for export in &module.exports {
            let item = items[export.sort].get(export.index as usize).ok_or(Obstacle::Undefined)?;
            exports.insert(export.name, *item);
        }
        self.members.push(Member { bytes: module.bytes, items });
        Ok(exports)
    }

    /// Exports a definition, and returns the name.
    pub(super) fn export(&mut self, sort: Sort, number: u32) -> String {
        self.exports.push((sort, number));
        (self.exports.len() - 1).to_string()
    }

    pub(super) fn finish(self) -> Linked<Module> {
        let first_function = self.imports.len() as u32;
        let index = |sort, number| number + if sort == Sort::Function { first_function } else { 0 };
        let mut sections = Sections::default();
        let mut renumbering = Renumbering::default();
        let mut next_import = 0..;
        for member in &self.members {
            for sort in [Sort::Function, Sort::Table, Sort::Memory, Sort::Global] {
                let indices = member.items[sort].iter().filter_map(|item| match item {
                    Item::Inside(number) => Some(index(sort, *number)),
                    Item::Outside(_) => next_import.next(),
                });
                renumbering.indices[sort] = indices.collect();
            }
            sections.append(member, &mut renumbering)?;
        }
        let mut exports = ExportSection::new();
        for (name, (sort, number)) in self.exports.iter().enumerate() {
            exports.export(&name.to_string(), (*sort).into(), index(*sort, *number));
        }
        // A module may have declared these functions only by exporting them.
        let referenced = Vec::from_iter(renumbering.referenced);
        sections.elements.declared(Elements::Functions(referenced.into()));
        Ok(sections.into_module(&exports))
    }
}

#[derive(Default)]
struct Sections {
    types: TypeSection,
    imports: ImportSection,
    functions: FunctionSection,
    tables: TableSection,
    memories: MemorySection,
    globals: GlobalSection,
    elements: ElementSection,
    code: CodeSection,
    data: DataSection,
}

impl Sections {
    fn append(&mut self, member: &Member<'_>, renumbering: &mut Renumbering) -> Linked {
        renumbering.first_type = self.types.len();
        renumbering.first_element = self.elements.len();
        renumbering.first_datum = self.data.len();
        for payload in Parser::new(0).parse_all(member.bytes) {
            match payload? {
                Payload::TypeSection(all) => {
                    renumbering.parse_type_section(&mut self.types, all)?
                }
                Payload::ImportSection(all) => {
                    self.import_from_outside(member, all, renumbering)?
                }
                Payload::FunctionSection(all) => {
                    renumbering.parse_function_section(&mut self.functions, all)?;
                }
                Payload::TableSection(all) => {
                    renumbering.parse_table_section(&mut self.tables, all)?;
                }
                Payload::MemorySection(all) => {
                    renumbering.parse_memory_section(&mut self.memories, all)?;
                }
                Payload::GlobalSection(all) => {
                    renumbering.parse_global_section(&mut self.globals, all)?;
                }
                Payload::ElementSection(all) => {
                    renumbering.parse_element_section(&mut self.elements, all)?;
                }
                Payload::CodeSectionEntry(body) => {
                    renumbering.parse_function_body(&mut self.code, body)?;
                }
                Payload::DataSection(all) => renumbering.parse_data_section(&mut self.data, all)?,
                _ => {}
            }
        }
        Ok(())
    }

    fn import_from_outside(
        &mut self,
        member: &Member<'_>,
        imports: wasmparser::ImportSectionReader<'_>,
        renumbering: &mut Renumbering,
    ) -> Linked {
        let mut functions = member.items[Sort::Function].iter();
        for import in imports.into_imports() {
            let ty = import?.ty;
            if sort_of(ty)? == Sort::Function && matches!(functions.next(), Some(Item::Outside(_)))
            {
                let name = self.imports.len().to_string();
                self.imports.import(OUTSIDE, &name, renumbering.entity_type(ty)?);
            }
        }
        Ok(())
    }

    fn into_module(self, exports: &ExportSection) -> Module {
        let mut module = Module::new();
        module
            .section(&self.types)
            .section(&self.imports)
            .section(&self.functions)
            .section(&self.tables)
            .section(&self.memories)
            .section(&self.globals)
            .section(exports)
            .section(&self.elements)
            .section(&DataCountSection { count: self.data.len() })
            .section(&self.code)
            .section(&self.data);
        module
    }
}

/// Maps one input module's indices to the linked module's.
#[derive(Default)]
struct Renumbering {
    indices: BySort<Vec<u32>>,
    first_type: u32,
    first_element: u32,
    first_datum: u32,
    /// For each global of the linked module, the single instruction that produces its initial value.
    constants: Vec<Option<Vec<u8>>>,
    /// The operands of `ref.func`.
    referenced: BTreeSet<u32>,
}

impl Renumbering {
    fn index(&self, sort: Sort, index: u32) -> Linked<u32> {
        Ok(*self.indices[sort].get(index as usize).ok_or(Obstacle::Undefined)?)
    }

    /// Encodes `expression` with global reads inlined. Constant expressions may only read imported globals, which
    /// merging turns into defined ones. Inlining also lets the engine precompute offsets.
    fn inlined(&mut self, expression: &wasmparser::ConstExpr<'_>) -> Linked<Vec<Vec<u8>>> {
        let mut operators = expression.get_operators_reader();
        let mut instructions = Vec::new();
        while !operators.is_end_then_eof() {
            let mut bytes = Vec::new();
            match self.parse_instruction(&mut operators)? {
                Instruction::GlobalGet(global) => {
                    let constant = self.constants.get(global as usize).and_then(Option::as_ref);
                    bytes.extend(constant.ok_or(Obstacle::ComputedConstant)?);
                }
                instruction => instruction.encode(&mut bytes),
            }
            instructions.push(bytes);
        }
        Ok(instructions)
    }
}

impl Reencode for Renumbering {
    type Error = Obstacle;

    fn function_index(&mut self, index: u32) -> Linked<u32> {
        self.index(Sort::Function, index)
    }

    fn table_index(&mut self, index: u32) -> Linked<u32> {
        self.index(Sort::Table, index)
    }

    fn memory_index(&mut self, index: u32) -> Linked<u32> {
        self.index(Sort::Memory, index)
    }

    fn global_index(&mut self, index: u32) -> Linked<u32> {
        self.index(Sort::Global, index)
    }

    fn type_index(&mut self, index: u32) -> Linked<u32> {
        Ok(self.first_type + index)
    }

    fn element_index(&mut self, index: u32) -> Linked<u32> {
        Ok(self.first_element + index)
    }

    fn data_index(&mut self, index: u32) -> Linked<u32> {
        Ok(self.first_datum + index)
    }

    fn instruction<'a>(&mut self, operator: Operator<'a>) -> Linked<Instruction<'a>> {
        let instruction = utils::instruction(self, operator)?;
        if let Instruction::RefFunc(function) = instruction {
            self.referenced.insert(function);
        }
        Ok(instruction)
    }

    fn const_expr(&mut self, expression: wasmparser::ConstExpr<'_>) -> Linked<ConstExpr> {
        Ok(ConstExpr::raw(self.inlined(&expression)?.concat()))
    }

    fn parse_global(
        &mut self,
        globals: &mut GlobalSection,
        global: wasmparser::Global<'_>,
    ) -> Linked {
        let value = self.inlined(&global.init_expr)?;
        globals.global(self.global_type(global.ty)?, &ConstExpr::raw(value.concat()));
        // Only inline single instructions. Longer expressions could double in size with each module.
        self.constants.push(<[_; 1]>::try_from(value).ok().map(|[only]| only));
        Ok(())
    }
}
