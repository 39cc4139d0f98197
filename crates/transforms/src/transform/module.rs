//! A module, and whether it has the exports of the ABI.

use althing_plugins::Engine;
use althing_protocol::{Error, Result};
use wasmtime::{ExternType, ValType};

/// A function of the ABI: its name, and the types that it takes and gives.
type Function = (&'static str, &'static [ValType], &'static [ValType]);

const NEEDED: [Function; 3] = [
    ("alloc", &[ValType::I32], &[ValType::I32]),
    ("dealloc", &[ValType::I32, ValType::I32], &[]),
    ("process", &[ValType::I32, ValType::I32], &[ValType::I64]),
];
const OPTIONAL: [Function; 2] =
    [("configure", &[ValType::I32, ValType::I32], &[]), ("finish", &[], &[ValType::I64])];

/// A module of the ABI, compiled.
pub(super) struct Module(wasmtime::Module);

impl Module {
    /// Compiles `bytes`.
    ///
    /// # Errors
    /// `invalid`, naming an import, or an export that is missing.
    pub(super) fn new(engine: &Engine, bytes: &[u8]) -> Result<Self> {
        if !bytes.starts_with(b"\0asm\x01\0\0\0") {
            return Err(Error::invalid(
                "image: is no WebAssembly module; a transform is a bare module, not a component and not text",
            ));
        }
        let module = engine.load_module(bytes)?;
        if let Some(import) = module.imports().next() {
            return Err(Error::invalid(format!(
                "image: imports {} of {:?}; a transform imports nothing",
                import.name(),
                import.module()
            )));
        }
        if !matches!(module.get_export("memory"), Some(ExternType::Memory(_))) {
            return Err(Error::invalid("image: exports no memory called \"memory\""));
        }
        for function in NEEDED {
            check(&module, &function, true)?;
        }
        for function in OPTIONAL {
            check(&module, &function, false)?;
        }
        Ok(Self(module))
    }

    pub(super) fn wasmtime(&self) -> &wasmtime::Module {
        &self.0
    }
}

fn check(
    module: &wasmtime::Module,
    (name, takes, gives): &Function,
    is_needed: bool,
) -> Result<()> {
    let found = module.get_export(name);
    let fits = match &found {
        None => !is_needed,
        Some(ExternType::Func(found)) => {
            let same = |found: &mut dyn Iterator<Item = ValType>, wanted: &[ValType]| {
                let found: Vec<_> = found.collect();
                found.len() == wanted.len()
                    && found.iter().zip(wanted).all(|(found, wanted)| ValType::eq(found, wanted))
            };
            same(&mut found.params(), takes) && same(&mut found.results(), gives)
        }
        Some(_) => false,
    };
    if fits {
        return Ok(());
    }
    let list =
        |types: &[ValType]| types.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let how = if found.is_none() { "is missing" } else { "is something else" };
    Err(Error::invalid(format!(
        "image: the export {name}({}) -> ({}) {how}",
        list(takes),
        list(gives)
    )))
}
