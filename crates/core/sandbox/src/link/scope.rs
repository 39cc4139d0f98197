//! Rewrites one component, section by section.
//!
//! Core instances are not emitted right away. They are merged into the linked module, which is instantiated once the
//! component needs one of its items, such as the memory for a lowered function. An instance that imports such a
//! function stays separate.

use super::{
    BySort, Item, Linked, Obstacle, Sort,
    merge::{Merger, OUTSIDE},
    outline::Outline,
};
use std::collections::{BTreeMap, HashMap, HashSet};
use wasm_encoder::{
    Alias, CanonicalFunctionSection, Component, ComponentAliasSection, ComponentSection,
    ComponentSectionId, InstanceSection, ModuleArg, ModuleSection, RawSection,
    reencode::{Reencode, ReencodeComponent, component_utils},
};
use wasmparser::{
    CanonicalFunction, Chunk, ComponentAlias, ComponentTypeRef, InstantiationArg, Parser, Payload,
};

/// The linked module comes first in its component.
const LINKED_MODULE: u32 = 0;

/// Recursively rewrites `component`, a subslice of `whole`.
pub(super) fn rewrite(mut parser: Parser, component: &[u8], whole: &[u8]) -> Linked<Vec<u8>> {
    let mut scope = Scope::default();
    let mut rest = component;
    while !rest.is_empty() {
        let Chunk::Parsed { consumed, payload } = parser.parse(rest, true)? else {
            return Err(Obstacle::Undefined.into());
        };
        let nested = match &payload {
            Payload::ModuleSection { unchecked_range, .. }
            | Payload::ComponentSection { unchecked_range, .. } => unchecked_range.len(),
            _ => 0,
        };
        rest = &rest[consumed + nested..];
        scope.section(payload, whole)?;
    }
    scope.finish()
}

/// What became of a core instance from the original component.
enum Instance<'a> {
    /// The instance was eliminated, leaving only its exports.
    Dissolved(HashMap<&'a str, Item>),
    /// The instance was kept, at this index in the rewritten component.
    Kept(u32),
}

#[derive(Default)]
struct Scope<'a> {
    /// The original component's index spaces. A module is removed once instantiated.
    modules: Vec<Option<&'a [u8]>>,
    instances: Vec<Instance<'a>>,
    items: BySort<Vec<Item>>,
    passes_module_on: bool,

    merger: Merger<'a>,
    /// The instance of the linked module, once it is written.
    linked: Option<u32>,
    /// Aliases created for the linked module's exports.
    aliases: HashMap<(Sort, u32), u32>,
    /// Tables and memories that unmerged instances import and may have initialised.
    touched: HashSet<(Sort, Item)>,
    /// Whether code may have run since the linked module was instantiated.
    may_have_run: bool,

    /// The sections that follow the linked module, and the sizes of their index spaces.
    written: Vec<u8>,
    written_modules: u32,
    written_instances: u32,
    written_items: BySort<u32>,
}

impl<'a> Scope<'a> {
    fn section(&mut self, payload: Payload<'a>, whole: &'a [u8]) -> Linked {
        match payload {
            Payload::ModuleSection { unchecked_range, .. } => {
                self.modules.push(Some(&whole[unchecked_range]));
            }
            Payload::ComponentSection { parser, unchecked_range } => {
                let data = &rewrite(parser, &whole[unchecked_range], whole)?;
                self.write(&RawSection { id: ComponentSectionId::Component.into(), data });
            }
            Payload::InstanceSection(all) => {
                all.into_iter().try_for_each(|instance| self.instance(instance?))?;
            }
            Payload::ComponentAliasSection(all) => {
                all.into_iter().try_for_each(|alias| self.alias(alias?))?;
            }
            Payload::ComponentCanonicalSection(all) => {
                all.into_iter().try_for_each(|function| self.canonical(function?))?;
            }
            // Drop custom sections, whose indices would be stale.
            Payload::CustomSection(_) => {}
            other => {
                let starts_code = matches!(other, Payload::ComponentInstanceSection(_));
                self.may_have_run |= starts_code && self.linked.is_some();
                let mut copy = Component::new();
                component_utils::parse_component_payload(self, &mut copy, other, whole)?;
                self.written.extend(&copy.as_slice()[Component::HEADER.len()..]);
            }
        }
        Ok(())
    }

    fn finish(mut self) -> Linked<Vec<u8>> {
        if self.passes_module_on {
            return Err(Obstacle::ModuleIsPassedOn.into());
        }
        let mut component = Vec::from(Component::HEADER);
        if self.linked.is_some() || !self.merger.is_empty() {
            self.linked_instance();
            ModuleSection(&self.merger.finish()?).append_to_component(&mut component);
        }
        component.extend(self.written);
        Ok(component)
    }

    fn instance(&mut self, instance: wasmparser::Instance<'a>) -> Linked {
        let instance = match instance {
            wasmparser::Instance::Instantiate { module_index, args } => {
                let module = self.modules.get_mut(module_index as usize);
                let module = module.ok_or(Obstacle::ModuleIsPassedOn)?.take();
                let module = Outline::of(module.ok_or(Obstacle::ModuleIsInstantiatedTwice)?)?;
                let imported = self.resolve(&module, &args)?;
                if self.may_join(&module, &imported) {
                    Instance::Dissolved(self.merger.add(&module, &imported)?)
                } else {
                    Instance::Kept(self.keep(&module, &imported))
                }
            }
            wasmparser::Instance::FromExports(exports) => {
                let mut items = HashMap::new();
                for export in exports {
                    items.insert(export.name, self.item(export.kind.try_into()?, export.index)?);
                }
                Instance::Dissolved(items)
            }
        };
        self.instances.push(instance);
        Ok(())
    }

    /// Resolves each of `module`'s imports to an item.
    fn resolve(
        &mut self,
        module: &Outline<'_>,
        args: &[InstantiationArg<'_>],
    ) -> Linked<Vec<Item>> {
        let args: HashMap<_, _> = args.iter().map(|arg| (arg.name, arg.index)).collect();
        let items = module.imports.iter().map(|import| {
            let instance = args.get(import.module).ok_or(Obstacle::Undefined)?;
            self.export_of(*instance, import.name, import.sort)
        });
        items.collect()
    }

    /// Returns whether `module` can be merged. Merging may initialise it earlier, which must not be observable.
    fn may_join(&self, module: &Outline<'_>, imported: &[Item]) -> bool {
        let may_move_up = || {
            let mut imports = module.imports.iter().map(|import| import.sort).zip(imported);
            !self.may_have_run
                && imports.all(|(sort, item)| {
                    matches!(item, Item::Inside(_)) && !self.touched.contains(&(sort, *item))
                })
        };
        !module.has_start
            && self.merger.has_room_for(module)
            && (self.linked.is_none() || may_move_up())
    }

    /// Emits `module` and its instance without merging.
    fn keep(&mut self, module: &Outline<'_>, imported: &[Item]) -> u32 {
        self.linked_instance();
        self.may_have_run |= module.has_start;
        let mut args = BTreeMap::<_, Vec<_>>::new();
        for (import, item) in module.imports.iter().zip(imported) {
            if matches!(import.sort, Sort::Table | Sort::Memory) {
                self.touched.insert((import.sort, *item));
            }
            let index = self.outside(import.sort, *item);
            args.entry(import.module).or_default().push((import.name, import.sort, index));
        }
        let args: Vec<_> = args.into_iter().map(|(name, it)| (name, self.bundle(it))).collect();
        self.write(&RawSection { id: ComponentSectionId::CoreModule.into(), data: module.bytes });
        self.written_modules += 1;
        self.instantiate(LINKED_MODULE + self.written_modules, args)
    }

    fn linked_instance(&mut self) -> u32 {
        if let Some(instance) = self.linked {
            return instance;
        }
        let imports = self.merger.imports().to_vec();
        let names: Vec<_> = (0..imports.len()).map(|number| number.to_string()).collect();
        let functions = names.iter().zip(imports).map(|(name, it)| (&**name, Sort::Function, it));
        let outside = self.bundle(functions.collect());
        let instance = self.instantiate(LINKED_MODULE, vec![(OUTSIDE, outside)]);
        *self.linked.insert(instance)
    }

    fn alias(&mut self, alias: ComponentAlias<'a>) -> Linked {
        if let ComponentAlias::CoreInstanceExport { kind, instance_index, name } = alias {
            let sort = kind.try_into()?;
            let item = self.export_of(instance_index, name, sort)?;
            self.items[sort].push(item);
        } else {
            let alias = self.component_alias(alias)?;
            self.write(ComponentAliasSection::new().alias(alias));
        }
        Ok(())
    }

    /// Each function gets a section of its own, because the aliases for its options must come before it.
    fn canonical(&mut self, function: CanonicalFunction) -> Linked {
        let is_core = !matches!(function, CanonicalFunction::Lift { .. });
        let mut section = CanonicalFunctionSection::new();
        self.parse_component_canonical(&mut section, function)?;
        self.write(&section);
        if is_core {
            let index = self.count(Sort::Function);
            self.items[Sort::Function].push(Item::Outside(index));
        }
        Ok(())
    }

    fn item(&self, sort: Sort, index: u32) -> Linked<Item> {
        Ok(*self.items[sort].get(index as usize).ok_or(Obstacle::Undefined)?)
    }

    fn export_of(&mut self, instance: u32, name: &str, sort: Sort) -> Linked<Item> {
        match self.instances.get(instance as usize).ok_or(Obstacle::Undefined)? {
            Instance::Dissolved(items) => Ok(*items.get(name).ok_or(Obstacle::Undefined)?),
            Instance::Kept(instance) => Ok(Item::Outside(self.write_alias(*instance, name, sort))),
        }
    }

    /// The index of `item` in the rewritten component.
    fn outside(&mut self, sort: Sort, item: Item) -> u32 {
        let number = match item {
            Item::Outside(index) => return index,
            Item::Inside(number) => number,
        };
        if let Some(index) = self.aliases.get(&(sort, number)) {
            return *index;
        }
        let instance = self.linked_instance();
        let name = self.merger.export(sort, number);
        let index = self.write_alias(instance, &name, sort);
        self.aliases.insert((sort, number), index);
        index
    }

    fn write_alias(&mut self, instance: u32, name: &str, sort: Sort) -> u32 {
        let alias = Alias::CoreInstanceExport { instance, kind: sort.into(), name };
        self.write(ComponentAliasSection::new().alias(alias));
        self.count(sort)
    }

    /// Writes an instance that only exports `items`.
    fn bundle(&mut self, items: Vec<(&str, Sort, u32)>) -> u32 {
        let items = items.into_iter().map(|(name, sort, index)| (name, sort.into(), index));
        self.write_instance(InstanceSection::new().export_items(items))
    }

    fn instantiate(&mut self, module: u32, args: Vec<(&str, u32)>) -> u32 {
        let args = args.into_iter().map(|(name, instance)| (name, ModuleArg::Instance(instance)));
        self.write_instance(InstanceSection::new().instantiate(module, args))
    }

    fn write_instance(&mut self, section: &InstanceSection) -> u32 {
        self.write(section);
        self.written_instances += 1;
        self.written_instances - 1
    }

    /// Allocates the next index of `sort` in the output.
    fn count(&mut self, sort: Sort) -> u32 {
        self.written_items[sort] += 1;
        self.written_items[sort] - 1
    }

    fn write(&mut self, section: &impl ComponentSection) {
        section.append_to_component(&mut self.written);
    }
}

/// Remaps the core items referenced by canonical options and resource destructors.
impl Reencode for Scope<'_> {
    type Error = Obstacle;

    fn function_index(&mut self, index: u32) -> Linked<u32> {
        Ok(self.outside(Sort::Function, self.item(Sort::Function, index)?))
    }

    fn memory_index(&mut self, index: u32) -> Linked<u32> {
        Ok(self.outside(Sort::Memory, self.item(Sort::Memory, index)?))
    }
}

/// Detects modules that cross a component boundary.
impl ReencodeComponent for Scope<'_> {
    fn module_index(&mut self, index: u32) -> u32 {
        self.passes_module_on = true;
        index
    }

    fn outer_module_index(&mut self, _count: u32, index: u32) -> u32 {
        self.module_index(index)
    }

    fn component_type_ref(
        &mut self,
        ty: ComponentTypeRef,
    ) -> Linked<wasm_encoder::ComponentTypeRef> {
        self.passes_module_on |= matches!(ty, ComponentTypeRef::Module(_));
        component_utils::component_type_ref(self, ty)
    }
}
