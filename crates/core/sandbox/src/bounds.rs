//! Size limits of core modules. They bound compile time, compile memory and frame sizes, and leave ample room for real
//! programs.
//!
//! The meter checks the limits that depend on a function's operators.

use crate::{inspect::malformed, limits, meter};
use althing_protocol::Error;
use wasmparser::{CompositeInnerType, Encoding, FunctionBody, Instance, Payload, TypeRef};

/// Checks the limits while the sections are parsed.
#[derive(Default)]
pub(crate) struct Bounds {
    /// Number of core modules seen so far.
    modules: u32,
    /// Number of functions defined so far, across all modules.
    functions: u32,
    /// Index of the next body in the module that is being read.
    function: u32,
}

impl Bounds {
    /// Checks `payload`.
    pub(crate) fn visit(&mut self, payload: &Payload<'_>) -> Result<(), Error> {
        match payload {
            Payload::Version { encoding: Encoding::Module, .. } => {
                self.modules += 1;
                self.function = 0;
            }
            Payload::TypeSection(types) => {
                for group in types.clone() {
                    for ty in group.map_err(malformed)?.into_types() {
                        if let CompositeInnerType::Func(ty) = &ty.composite_type.inner {
                            self.check_type("parameters", ty.params().len(), limits::PARAMS_MAX)?;
                            self.check_type("results", ty.results().len(), limits::RESULTS_MAX)?;
                        }
                    }
                }
            }
            Payload::ImportSection(imports) => {
                let mut count = 0;
                for import in imports.clone().into_imports() {
                    let import = import.map_err(malformed)?;
                    if import.module == meter::MODULE {
                        return Err(reserved());
                    }
                    count += 1;
                    self.function += u32::from(matches!(import.ty, TypeRef::Func(_)));
                }
                self.check_module("imports", count, limits::IMPORTS_MAX)?;
            }
            Payload::GlobalSection(globals) => {
                self.check_module("globals", globals.count(), limits::GLOBALS_MAX)?;
            }
            Payload::FunctionSection(functions) => {
                self.functions = self.functions.saturating_add(functions.count());
                if self.functions > limits::FUNCTIONS_MAX {
                    return Err(Error::invalid(format!(
                        "component: more functions than {}; leave out what it does not use",
                        limits::FUNCTIONS_MAX
                    )));
                }
            }
            Payload::CodeSectionEntry(body) => self.body(body)?,
            Payload::InstanceSection(instances) => {
                for instance in instances.clone() {
                    if let Instance::Instantiate { args, .. } = instance.map_err(malformed)?
                        && args.iter().any(|arg| arg.name == meter::MODULE)
                    {
                        return Err(reserved());
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Checks a function body's size and number of locals.
    fn body(&mut self, body: &FunctionBody<'_>) -> Result<(), Error> {
        let at = self.function;
        self.function += 1;
        let mut locals = 0_u32;
        for group in body.get_locals_reader().map_err(malformed)? {
            locals = locals.saturating_add(group.map_err(malformed)?.0);
        }
        for (what, found, max) in [
            ("bytes", body.range().len(), limits::FUNCTION_BYTES_MAX),
            ("locals", locals as usize, limits::LOCALS_MAX),
        ] {
            if found > max {
                return Err(Error::invalid(format!(
                    "component: function {at} of core module {} has {found} {what}, the limit is \
                     {max}; split it, or build with less inlining (opt-level \"s\")",
                    self.modules.saturating_sub(1)
                )));
            }
        }
        Ok(())
    }

    fn check_type(&self, what: &str, found: usize, max: usize) -> Result<(), Error> {
        if found <= max {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "component: a function type of core module {} has {found} {what}, the limit is {max}; \
             pass them in memory",
            self.modules.saturating_sub(1)
        )))
    }

    fn check_module(&self, what: &str, found: u32, max: u32) -> Result<(), Error> {
        if found <= max {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "component: core module {} has {found} {what}, the limit is {max}; leave out what it \
             does not use",
            self.modules.saturating_sub(1)
        )))
    }
}

fn reserved() -> Error {
    Error::invalid(format!(
        "component: a core module uses the name `{}`, which is the sandbox's own; rename it",
        meter::MODULE
    ))
}
