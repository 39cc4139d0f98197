//! Stack metering: a fixed budget limits a guest's recursion, independently of the thread's native stack.
//!
//! Native frame sizes vary by processor, compiler version and backend, so native stack overflows are not deterministic.
//! This pass instruments each core module to track its own stack use:
//!
//! ```text
//!   f:  if left < cost(f): call overflow        left, overflow: imported by every module from a
//!       left = left - cost(f)                   small injected one
//!       block (result ...)
//!         the body; `return` is a branch to the end of this block
//!       end
//!       left = left + cost(f)
//! ```
//!
//! A leaf function only checks the budget. `left` is never negative: a frame that does not fit is not entered. Branches
//! to the function's label keep their depth, because the block takes that label's place.
//!
//! [`cost`](mod@cost) computes the cost of a frame. The costs bound the native frames, so with a native stack that is
//! large enough (`limits::STACK_BYTES_MAX`) the budget always runs out first. Should the engine's stack overflow
//! anyway, the node stops: that is never an outcome.
//!
//! `overflow` grows a marker table, identified by a maximum that no guest table has. The engine asks
//! [`State`](crate::state::State) to allow the growth, and `State` ends the call. That error is distinct from a guest
//! trap and from a native overflow.
//!
//! Core modules cannot share globals across component boundaries, so each component with modules has its own `left`,
//! and the budget is divided among their instances ([`stacks`]).

mod cost;
mod rewrite;
mod stacks;
#[cfg(test)]
mod tests;

use crate::{inspect::malformed, limits};
use althing_protocol::Error;
use rewrite::Plan;
use stacks::Stacks;
use wasm_encoder::{
    CodeSection, Component, ConstExpr, ExportKind, ExportSection, Function, FunctionSection,
    GlobalSection, GlobalType, ImportSection, InstanceSection, Module, ModuleArg, ModuleSection,
    RefType, SectionId, TableSection, TableType, TypeSection, ValType,
    reencode::{self, Reencode, ReencodeComponent, component_utils, utils},
};
use wasmparser::Parser;

/// The version of this pass. Cached images of another version are not used.
pub(crate) const VERSION: u32 = 1;
/// Name of the injected module that holds the budget. Guests may not import from it.
pub(crate) const MODULE: &str = "althing:meter";
/// Name of the global that holds the remaining stack budget.
const LEFT: &str = "left";
/// Name of the function that aborts the call on overflow.
const OVERFLOW: &str = "overflow";
/// Maximum size that identifies the overflow marker table: one above the limit for guest tables.
const MARK_ELEMENTS_MAX: usize = limits::TABLE_ELEMENTS_MAX + 1;

/// Whether a request for `desired` elements grows the marker table. The table is created with zero elements.
pub(crate) fn is_overflow(desired: usize, maximum: Option<usize>) -> bool {
    desired > 0 && maximum == Some(MARK_ELEMENTS_MAX)
}

/// Instruments a component with stack metering. The input must have passed `inspect`.
///
/// Also validates every function.
///
/// # Errors
/// `invalid`, when a function is not valid or too large.
pub(crate) fn meter(component: &[u8]) -> Result<Vec<u8>, Error> {
    let stacks = Stacks::of(component).map_err(malformed)?;
    let outermost = Scope::new(stacks.budget(0));
    let mut meter =
        Meter { stacks, components: 1, modules: 0, flow: 0, scopes: vec![outermost], module: None };
    let mut out = Component::new();
    match meter.parse_component(&mut out, Parser::new(0), component) {
        Ok(()) => Ok(out.finish()),
        Err(reencode::Error::UserError(error)) => Err(error),
        Err(reencode::Error::ParseError(error)) => Err(malformed(error)),
        Err(error) => Err(Error::invalid(format!("component: cannot be metered: {error}"))),
    }
}

/// The result of a rewriting step.
type Rewritten<T = ()> = Result<T, reencode::Error<Error>>;

/// The state of the pass over one component.
struct Meter {
    stacks: Stacks,
    /// Number of components seen so far.
    components: usize,
    /// Number of core modules seen so far.
    modules: u32,
    /// Running total of locals times branches.
    flow: u64,
    /// The components that are being read, innermost last.
    scopes: Vec<Scope>,
    /// The core module that is being rewritten.
    module: Option<Plan>,
}

/// Rewriting state for one level of component nesting.
struct Scope {
    /// The initial value of `left`.
    budget: i32,
    /// Number of core instances seen so far, excluding the meter's.
    instances: u32,
    /// Index of the instance that holds the budget, once there is one. Its module has index 0, because components
    /// cannot import modules.
    meter: Option<u32>,
}

impl Scope {
    fn new(budget: u32) -> Self {
        Self { budget: budget.cast_signed(), instances: 0, meter: None }
    }
}

impl Meter {
    /// Returns the innermost component's scope. The outermost is never popped.
    fn scope(&mut self) -> &mut Scope {
        let innermost = self.scopes.len() - 1;
        &mut self.scopes[innermost]
    }

    /// Injects the budget module and its instance before the first guest module.
    fn introduce(&mut self, component: &mut Component) {
        let scope = self.scope();
        if scope.meter.is_some() {
            return;
        }
        scope.meter = Some(scope.instances);
        component.section(&ModuleSection(&gauge(scope.budget)));
        let mut instances = InstanceSection::new();
        instances.instantiate::<[(&str, ModuleArg); 0], &str>(0, []);
        component.section(&instances);
    }

    fn shifted(&self, index: u32, count: impl Fn(&Plan) -> u32) -> u32 {
        match &self.module {
            Some(plan) if plan.is_metered && index >= count(plan) => index + 1,
            _ => index,
        }
    }
}

impl Reencode for Meter {
    type Error = Error;

    fn function_index(&mut self, index: u32) -> Rewritten<u32> {
        Ok(self.shifted(index, |plan| plan.imported_functions))
    }

    fn global_index(&mut self, index: u32) -> Rewritten<u32> {
        Ok(self.shifted(index, |plan| plan.imported_globals))
    }

    /// Caps the maximum of each guest table, to distinguish it from the marker table. Behaviour does not change,
    /// because no table can grow beyond the cap anyway.
    fn table_type(&mut self, ty: wasmparser::TableType) -> Rewritten<TableType> {
        let most = limits::TABLE_ELEMENTS_MAX as u64;
        let maximum = Some(ty.maximum.map_or(most, |maximum| maximum.min(most)));
        Ok(TableType { maximum, ..utils::table_type(self, ty)? })
    }

    fn parse_type_section(
        &mut self,
        types: &mut TypeSection,
        section: wasmparser::TypeSectionReader<'_>,
    ) -> Rewritten {
        utils::parse_type_section(self, types, section)?;
        if let Some(plan) = &mut self.module {
            plan.add_types(types);
        }
        Ok(())
    }

    fn parse_import_section(
        &mut self,
        imports: &mut ImportSection,
        section: wasmparser::ImportSectionReader<'_>,
    ) -> Rewritten {
        utils::parse_import_section(self, imports, section)?;
        if let Some(plan) = &mut self.module {
            plan.add_imports(imports);
        }
        Ok(())
    }

    fn parse_function_body(
        &mut self,
        code: &mut CodeSection,
        body: wasmparser::FunctionBody<'_>,
    ) -> Rewritten {
        rewrite::function(self, code, &body)
    }

    /// Adds the meter's type and import sections ahead of the section `before`, if the module lacks them.
    fn intersperse_section_hook(
        &mut self,
        module: &mut Module,
        _after: Option<SectionId>,
        before: Option<SectionId>,
    ) -> Rewritten {
        let Some(plan) = &mut self.module else { return Ok(()) };
        if !plan.has_types && before != Some(SectionId::Type) {
            let mut types = TypeSection::new();
            plan.add_types(&mut types);
            module.section(&types);
        }
        let is_early = matches!(before, Some(SectionId::Type | SectionId::Import));
        if !plan.has_imports && !is_early {
            let mut imports = ImportSection::new();
            plan.add_imports(&mut imports);
            module.section(&imports);
        }
        Ok(())
    }

    /// Drops custom sections: nothing reads them, and their indices would be wrong.
    fn parse_custom_section(
        &mut self,
        _module: &mut Module,
        _section: wasmparser::CustomSectionReader<'_>,
    ) -> Rewritten {
        Ok(())
    }
}

impl ReencodeComponent for Meter {
    fn module_index(&mut self, index: u32) -> u32 {
        index + u32::from(self.scope().meter.is_some())
    }

    fn instance_index(&mut self, index: u32) -> u32 {
        index + u32::from(self.scope().meter.is_some_and(|meter| index >= meter))
    }

    fn parse_component_submodule(
        &mut self,
        component: &mut Component,
        parser: Parser,
        module: &[u8],
    ) -> Rewritten {
        self.introduce(component);
        let plan = Plan::of(module, self.modules).map_err(reencode::Error::UserError)?;
        self.modules += 1;
        self.flow = self.flow.saturating_add(plan.flow());
        if self.flow > limits::FLOW_MAX {
            return Err(reencode::Error::UserError(Error::invalid(format!(
                "component: its functions have more than {} branches times locals, which takes too long to \
                 compile; leave out what it does not use",
                limits::FLOW_MAX
            ))));
        }
        self.module = Some(plan);
        let rewritten = component_utils::parse_component_submodule(self, component, parser, module);
        self.module = None;
        rewritten
    }

    fn parse_component_subcomponent(
        &mut self,
        component: &mut Component,
        parser: Parser,
        subcomponent: &[u8],
        whole_component: &[u8],
    ) -> Rewritten {
        self.scopes.push(Scope::new(self.stacks.budget(self.components)));
        self.components += 1;
        let inner = subcomponent;
        let whole = whole_component;
        let rewritten =
            component_utils::parse_component_subcomponent(self, component, parser, inner, whole);
        self.scopes.pop();
        rewritten
    }

    /// Passes the budget as an extra argument to each instance of a guest module.
    fn parse_instance(
        &mut self,
        instances: &mut InstanceSection,
        instance: wasmparser::Instance<'_>,
    ) -> Rewritten {
        match instance {
            wasmparser::Instance::Instantiate { module_index, args } => {
                let meter = self.scope().meter.map(|index| (MODULE, ModuleArg::Instance(index)));
                let args: Vec<_> = args
                    .iter()
                    .map(|arg| (arg.name, ModuleArg::Instance(self.instance_index(arg.index))))
                    .chain(meter)
                    .collect();
                instances.instantiate(self.module_index(module_index), args);
            }
            exports => component_utils::parse_instance(self, instances, exports)?,
        }
        self.scope().instances += 1;
        Ok(())
    }

    fn parse_component_custom_section(
        &mut self,
        _component: &mut Component,
        _section: wasmparser::CustomSectionReader<'_>,
    ) -> Rewritten {
        Ok(())
    }
}

/// The module that holds the budget.
fn gauge(budget: i32) -> Module {
    let mut module = Module::new();
    let mut types = TypeSection::new();
    types.ty().function([], []);
    module.section(&types);
    let mut functions = FunctionSection::new();
    functions.function(0);
    module.section(&functions);
    let mut tables = TableSection::new();
    tables.table(TableType {
        element_type: RefType::FUNCREF,
        table64: false,
        minimum: 0,
        maximum: Some(MARK_ELEMENTS_MAX as u64),
        shared: false,
    });
    module.section(&tables);
    let mut globals = GlobalSection::new();
    globals.global(left(), &ConstExpr::i32_const(budget));
    module.section(&globals);
    let mut exports = ExportSection::new();
    exports.export(LEFT, ExportKind::Global, 0).export(OVERFLOW, ExportKind::Func, 0);
    module.section(&exports);
    let mut overflow = Function::new([]);
    let funcref = RefType::FUNCREF.heap_type;
    overflow.instructions().ref_null(funcref).i32_const(1).table_grow(0).drop().unreachable().end();
    let mut code = CodeSection::new();
    code.function(&overflow);
    module.section(&code);
    module
}

/// Returns the type of the remaining-budget global.
fn left() -> GlobalType {
    GlobalType { val_type: ValType::I32, mutable: true, shared: false }
}
