//! Reads and compiles the file of a plugin.

use crate::{
    folder::{self, File},
    foreign_buses,
    instance_host::InstanceHost,
    limits::FILE_BYTES_MAX,
    plan::Plan,
    reach::Reach,
    world::{Of, PythonPlugin},
};
use althing_board::Board;
use althing_plugins::{Engine, Program};
use parking_lot::Mutex;
use std::sync::Arc;
use wasmtime::component::{HasSelf, Linker};

/// A plugin's file as it was loaded. Instances start from it, whatever becomes of the file.
pub(crate) struct Version {
    pub(crate) plan: Plan,
    pub(crate) program: Program<InstanceHost>,
    /// If `program` is the interpreter, the text that the interpreter runs.
    pub(crate) source: Option<String>,
    /// The board with the plugin's own bus.
    pub(crate) board: Arc<dyn Board>,
    pub(crate) reach: Arc<Reach>,
}

/// Makes versions of plans.
pub(crate) struct Loader {
    engine: Engine,
    linker: Linker<Of>,
    /// The interpreter for Python. The first plugin that needs it compiles it, and the others wait.
    python: Mutex<Option<(File, Program<InstanceHost>)>>,
}

impl Loader {
    /// Fails if an interface is defined twice: a defect.
    pub(crate) fn new(engine: Engine) -> wasmtime::Result<Self> {
        let mut linker = engine.linker();
        // The world of the interpreter imports each interface.
        PythonPlugin::add_to_linker::<_, HasSelf<Of>>(&mut linker, |state| state)?;
        Ok(Self { linker, engine, python: Mutex::default() })
    }

    /// It may take long: a component that is new here is compiled first.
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
                "needs the interpreter for Python, {}; `althing plugins install python` builds it",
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
        Ok(python.insert((file.clone(), self.compile(file)?)).1.clone())
    }

    fn compile(&self, file: &File) -> Result<Program<InstanceHost>, String> {
        let bytes = folder::read(&file.path, FILE_BYTES_MAX)?;
        self.engine.load_with(&bytes, &self.linker, foreign_buses::define).map_err(|error| {
            let path = file.path.display();
            // The parser has two ways to say so: at the head of a section, and within a module.
            let cut = ["unexpected end", "is out of bounds (bound"];
            let is_cut = bytes.is_empty() || cut.iter().any(|words| error.message.contains(words));
            let early = format!("ends too early, after {} bytes; copy it again", bytes.len());
            format!("{path}: {}", if is_cut { early } else { error.message })
        })
    }
}
