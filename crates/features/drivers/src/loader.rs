//! Reads and compiles the file of a plugin.

use crate::{
    folder::{self, File},
    foreign_buses,
    instance_host::InstanceHost,
    limits::FILE_BYTES_MAX,
    plan::Plan,
    reach::Reach,
    world::{HostState, PythonPlugin},
};
use althing_board::Board;
use althing_plugins::{Engine, Program};
use parking_lot::Mutex;
use std::sync::Arc;
use wasmtime::component::{HasSelf, Linker};

/// A loaded plugin from which instances are created, unaffected by later file changes.
pub(crate) struct Version {
    pub(crate) plan: Plan,
    pub(crate) program: Program<InstanceHost>,
    /// The Python source, if `program` is the interpreter.
    pub(crate) source: Option<String>,
    /// The board, bound to the plugin's configured bus.
    pub(crate) board: Arc<dyn Board>,
    pub(crate) reach: Arc<Reach>,
}

/// Loads a [`Version`] from a [`Plan`].
pub(crate) struct Loader {
    engine: Engine,
    linker: Linker<HostState>,
    /// The interpreter for Python. The first plugin that needs it compiles it, and the others wait.
    python: Mutex<Option<(File, Program<InstanceHost>)>>,
}

impl Loader {
    /// Creates the loader. Fails only if an interface is defined twice, which is a bug.
    pub(crate) fn new(engine: Engine) -> wasmtime::Result<Self> {
        let mut linker = engine.linker();
        // The interpreter's world imports every interface, so this links them all.
        PythonPlugin::add_to_linker::<_, HasSelf<HostState>>(&mut linker, |state| state)?;
        Ok(Self { linker, engine, python: Mutex::default() })
    }

    /// Loads a plugin. Slow if the component is not cached and must be compiled.
    pub(crate) fn load(&self, plan: Plan, reach: Arc<Reach>) -> Result<Version, String> {
        let options = &reach.shared.options;
        let board = match &plan.settings.bus {
            Some(bus) => options.board.on_bus(bus).map_err(|fault| fault.to_string())?,
            None => Arc::clone(&options.board),
        };
        if !plan.file.is_python() {
            let program = self.compile(&plan.file)?;
            return Ok(Version { plan, program, source: None, board, reach });
        }
        let Some(interpreter) = &plan.interpreter else {
            return Err(format!(
                "requires the Python interpreter, {}; `althing plugins install python` builds it",
                options.dir.join(folder::INTERPRETER).display()
            ));
        };
        let source = Some(folder::read_text(&plan.file.path, FILE_BYTES_MAX)?);
        Ok(Version { program: self.python(interpreter)?, plan, source, board, reach })
    }

    fn python(&self, file: &File) -> Result<Program<InstanceHost>, String> {
        let mut python = self.python.lock();
        if let Some((_, program)) = python.as_ref().filter(|(loaded, _)| loaded == file) {
            return Ok(program.clone());
        }
        let program = self.compile(file)?;
        *python = Some((file.clone(), program.clone()));
        Ok(program)
    }

    fn compile(&self, file: &File) -> Result<Program<InstanceHost>, String> {
        let bytes = folder::read(&file.path, FILE_BYTES_MAX)?;
        self.engine.load_with(&bytes, &self.linker, foreign_buses::define).map_err(|error| {
            let path = file.path.display();
            if is_truncated(&bytes) {
                format!("{path}: is truncated after {} bytes; copy it again", bytes.len())
            } else {
                format!("{path}: {}", error.message)
            }
        })
    }
}

/// Whether `bytes` are the beginning of a WebAssembly binary that ends inside its header or a section.
fn is_truncated(bytes: &[u8]) -> bool {
    const MAGIC: &[u8] = b"\0asm";
    /// The magic number and the version.
    const HEADER_BYTES: usize = 8;

    if !bytes.starts_with(MAGIC) {
        return MAGIC.starts_with(bytes);
    }
    let Some(mut rest) = bytes.get(HEADER_BYTES..) else { return true };
    while let [_section_id, after_id @ ..] = rest {
        // The size is a LEB128 number: its last byte is the first one without the high bit.
        let Some(last) = after_id.iter().position(|byte| byte & 0x80 == 0) else { return true };
        let (size, contents) = after_id.split_at(last + 1);
        let size = size.iter().rev().fold(0_usize, |size, byte| {
            size.saturating_mul(0x80).saturating_add(usize::from(byte & 0x7F))
        });
        let Some(after_section) = contents.get(size..) else { return true };
        rest = after_section;
    }
    false
}

#[cfg(test)]
mod tests {
    use super::is_truncated;

    #[test]
    fn a_binary_is_truncated_unless_it_ends_between_sections() {
        // A header, and a section of 130 bytes.
        let mut binary = b"\0asm\x0d\0\x01\0\0\x82\x01".to_vec();
        binary.extend([7; 130]);
        for len in 0..=binary.len() {
            assert_eq!(is_truncated(&binary[..len]), len != 8 && len != binary.len(), "{len}");
        }
        assert!(!is_truncated(b"print('hello')"));
    }
}
