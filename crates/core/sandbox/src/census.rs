//! Counts the instances, memories and tables that a component creates, including those of nested components.
//!
//! Toolchains nest components: an exported interface is a small component, and so is a stub that completes a runtime.
//! An inner component counts once for each instantiation. To keep the count simple, modules and components may not be
//! imported, exported, passed as arguments or aliased.

use crate::{inspect::malformed, limits};
use althing_protocol::{Error, limits::GUEST_MEMORY_BYTES_MAX};
use std::ops::AddAssign;
use wasmparser::{
    BinaryReaderError, CanonicalFunction, ComponentAlias, ComponentExternalKind, ComponentInstance,
    ComponentOuterAliasKind, ComponentTypeRef, Encoding, Instance, Payload, TypeRef,
};

/// The resources that one instantiation creates.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ResourceCounts {
    /// Instances of components.
    components: u32,
    /// Instances of core modules.
    core_instances: u32,
    memories: u32,
    tables: u32,
    /// Initial linear memory size.
    pub(crate) memory_bytes: u64,
}

impl AddAssign for ResourceCounts {
    fn add_assign(&mut self, more: Self) {
        self.components = self.components.saturating_add(more.components);
        self.core_instances = self.core_instances.saturating_add(more.core_instances);
        self.memories = self.memories.saturating_add(more.memories);
        self.tables = self.tables.saturating_add(more.tables);
        self.memory_bytes = self.memory_bytes.saturating_add(more.memory_bytes);
    }
}

impl ResourceCounts {
    fn check(&self) -> Result<(), Error> {
        at_most("component instances", self.components, limits::COMPONENT_INSTANCES_MAX)?;
        at_most("core instances", self.core_instances, limits::CORE_INSTANCES_MAX)?;
        at_most("memories", self.memories, limits::MEMORIES_MAX)?;
        at_most("tables", self.tables, limits::TABLES_MAX)?;
        if self.memory_bytes > GUEST_MEMORY_BYTES_MAX {
            return Err(Error::invalid(format!(
                "component: starts with {} bytes of memory, the limit is {GUEST_MEMORY_BYTES_MAX}",
                self.memory_bytes
            )));
        }
        Ok(())
    }
}

/// Parser state for one level of component nesting.
#[derive(Default)]
struct Frame {
    modules: Vec<ResourceCounts>,
    components: Vec<ResourceCounts>,
    made: ResourceCounts,
}

/// Counts resources while the sections are parsed.
#[derive(Default)]
pub(crate) struct Census {
    frames: Vec<Frame>,
    /// The core module being parsed, and its number of memories, including imported ones.
    module: Option<ResourceCounts>,
    module_memories: u32,
    modules: u32,
    /// Number of component functions lowered for use by core modules.
    lowered: u32,
    /// The resources of the outermost component, once it is fully read.
    pub(crate) total: Option<ResourceCounts>,
}

impl Census {
    /// Returns whether the parser is at the top level of the outermost component.
    pub(crate) fn is_outermost(&self) -> bool {
        self.frames.len() == 1 && self.module.is_none()
    }

    /// Counts `payload`.
    pub(crate) fn visit(&mut self, payload: &Payload<'_>) -> Result<(), Error> {
        match payload {
            Payload::Version { encoding: Encoding::Module, .. } => {
                self.module =
                    Some(ResourceCounts { core_instances: 1, ..ResourceCounts::default() });
                self.module_memories = 0;
                self.modules += 1;
                at_most("core modules", self.modules, limits::MODULES_MAX)?;
            }
            Payload::Version { encoding: Encoding::Component, .. } => {
                self.frames.push(Frame::default());
                let max = limits::COMPONENTS_DEPTH_MAX as u32;
                at_most("components inside each other", self.frames.len() as u32, max)?;
            }
            Payload::End(_) => self.end(),
            Payload::MemorySection(memories) => {
                for memory in memories.clone() {
                    let memory_bytes = memory.map_err(malformed)?.initial.saturating_mul(1 << 16);
                    self.defines(ResourceCounts {
                        memories: 1,
                        memory_bytes,
                        ..ResourceCounts::default()
                    });
                    self.module_memories = self.module_memories.saturating_add(1);
                }
                self.check_module_memories()?;
            }
            Payload::ImportSection(imports) => {
                for import in imports.clone().into_imports() {
                    if let TypeRef::Memory(_) = import.map_err(malformed)?.ty {
                        self.module_memories = self.module_memories.saturating_add(1);
                    }
                }
                self.check_module_memories()?;
            }
            Payload::TableSection(tables) => {
                for table in tables.clone() {
                    let elements = table.map_err(malformed)?.ty.initial;
                    if elements > limits::TABLE_ELEMENTS_MAX as u64 {
                        return Err(Error::invalid(format!(
                            "component: a table starts with {elements} elements, the limit is {}",
                            limits::TABLE_ELEMENTS_MAX
                        )));
                    }
                    self.defines(ResourceCounts { tables: 1, ..ResourceCounts::default() });
                }
            }
            Payload::ComponentCanonicalSection(functions) => {
                for function in functions.clone() {
                    if let CanonicalFunction::Lower { .. } = function.map_err(malformed)? {
                        self.lowered = self.lowered.saturating_add(1);
                    }
                }
                at_most("lowered functions", self.lowered, limits::LOWERED_MAX)?;
            }
            Payload::InstanceSection(instances) => {
                for instance in instances.clone() {
                    if let Instance::Instantiate { module_index, .. } =
                        instance.map_err(malformed)?
                    {
                        let frame = self.frame();
                        let made = frame.modules.get(module_index as usize).copied();
                        frame.adds(made.ok_or_else(passed_on)?)?;
                    }
                }
            }
            Payload::ComponentInstanceSection(instances) => {
                for instance in instances.clone() {
                    self.instance(&instance.map_err(malformed)?)?;
                }
            }
            payload if passes_on(payload).map_err(malformed)? => return Err(passed_on()),
            _ => {}
        }
        Ok(())
    }

    fn frame(&mut self) -> &mut Frame {
        if self.frames.is_empty() {
            self.frames.push(Frame::default());
        }
        let last = self.frames.len() - 1;
        &mut self.frames[last]
    }

    fn defines(&mut self, more: ResourceCounts) {
        if let Some(module) = &mut self.module {
            *module += more;
        }
    }

    /// Multi-memory is enabled for the engine's own modules, which copy between the memories of two components. A
    /// guest's module may have only one memory.
    fn check_module_memories(&self) -> Result<(), Error> {
        at_most("memories in a module", self.module_memories, 1)
    }

    /// Ends the current module, or else the innermost component.
    fn end(&mut self) {
        if let Some(module) = self.module.take() {
            self.frame().modules.push(module);
            return;
        }
        let Some(mut frame) = self.frames.pop() else { return };
        frame.made.components = frame.made.components.saturating_add(1);
        match self.frames.last_mut() {
            Some(outer) => outer.components.push(frame.made),
            None => self.total = Some(frame.made),
        }
    }

    fn instance(&mut self, instance: &ComponentInstance<'_>) -> Result<(), Error> {
        let ComponentInstance::Instantiate { component_index, args } = instance else {
            return Ok(());
        };
        let frame = self.frame();
        let is_passed = args.iter().any(|arg| is_code(arg.kind));
        match frame.components.get(*component_index as usize).copied() {
            Some(made) if !is_passed => frame.adds(made),
            _ => Err(passed_on()),
        }
    }
}

impl Frame {
    fn adds(&mut self, made: ResourceCounts) -> Result<(), Error> {
        self.made += made;
        self.made.check()
    }
}

/// Whether `payload` imports, exports or aliases a module or a component.
fn passes_on(payload: &Payload<'_>) -> Result<bool, BinaryReaderError> {
    let mut found = false;
    match payload {
        Payload::ComponentAliasSection(aliases) => {
            for alias in aliases.clone() {
                found |= match alias? {
                    ComponentAlias::InstanceExport { kind, .. } => is_code(kind),
                    ComponentAlias::Outer { kind, .. } => matches!(
                        kind,
                        ComponentOuterAliasKind::CoreModule | ComponentOuterAliasKind::Component
                    ),
                    ComponentAlias::CoreInstanceExport { .. } => false,
                };
            }
        }
        Payload::ComponentImportSection(imports) => {
            for import in imports.clone() {
                found |= matches!(
                    import?.ty,
                    ComponentTypeRef::Module(_) | ComponentTypeRef::Component(_)
                );
            }
        }
        Payload::ComponentExportSection(exports) => {
            for export in exports.clone() {
                found |= is_code(export?.kind);
            }
        }
        _ => {}
    }
    Ok(found)
}

fn is_code(kind: ComponentExternalKind) -> bool {
    matches!(kind, ComponentExternalKind::Module | ComponentExternalKind::Component)
}

fn passed_on() -> Error {
    Error::invalid(
        "component: it imports, exports or passes on a module or a component; link everything into \
         one component that holds what it needs",
    )
}

fn at_most(what: &str, count: u32, max: u32) -> Result<(), Error> {
    if count <= max {
        return Ok(());
    }
    Err(Error::invalid(format!("component: more {what} than {max}; link it into fewer")))
}
