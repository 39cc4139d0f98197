//! Smoke-tests each binary before it is placed in `target/dist`.

use super::at;
use crate::{
    Result,
    command::{output, unstarted},
    cross::Processor,
};
use std::{
    env,
    fs::{self, File},
    path::{Path, PathBuf},
    process::{self, Child, Command},
    thread,
    time::{Duration, Instant},
};

/// How long a node may take to start under the emulator, on a busy machine.
const START_MAX: Duration = Duration::from_secs(300);
const KEY: &str = "/notes/first";

/// Creates a realm, starts its node, writes and reads a key, and installs a bundled program. Also generates a sample
/// receipt with `models` and runs OCR on it.
pub(super) fn try_out(processor: Processor, binary: &Path, models: &Path) -> Result<()> {
    let home = env::temp_dir().join(format!("althing-dist-{}", process::id()));
    fs::create_dir(&home).map_err(at(&home))?;
    let mut trial = Trial { processor, binary, models, home, node: None };
    trial.start()?;
    output(&mut trial.althing(&["kv", "put", KEY, processor.name]))?;
    let read = output(&mut trial.althing(&["kv", "get", KEY]))?;
    if read.trim_end() != processor.name {
        return Err(format!("{KEY}: wrote {:?}, and read {read:?}", processor.name));
    }
    // Clear `PATH`, so that the install cannot fall back on a compiler.
    let mut install = trial.althing(&["packages", "install", "counter"]);
    if processor.is_here() {
        install.env("PATH", "");
    }
    output(&mut install)?;
    output(&mut trial.althing(&["call", "counter", "increment"]))?;
    output(processor.command(models).args(["receipts", "1", "1"]).current_dir(&trial.home))?;
    // Skip OCR under emulation, where the node cannot spawn a foreign-architecture subprocess.
    if processor.is_here() {
        output(trial.althing(&["ocr", "001-de.pdf"]).current_dir(&trial.home))?;
    }
    Ok(())
}

/// A realm in a temporary folder. Dropping it stops the node and deletes the folder.
struct Trial<'a> {
    processor: Processor,
    binary: &'a Path,
    models: &'a Path,
    home: PathBuf,
    node: Option<Child>,
}

impl Trial<'_> {
    /// Builds a command that is isolated from the user's keys and any local node.
    fn althing(&self, args: &[&str]) -> Command {
        let mut command = self.processor.command(self.binary);
        for (name, _) in env::vars_os() {
            if ["ALTHING_", "XDG_"].iter().any(|own| name.to_string_lossy().starts_with(own)) {
                command.env_remove(name);
            }
        }
        command.env("HOME", &self.home).env("ALTHING_DATA", self.home.join("data")).args(args);
        command
    }

    /// Starts the node, and waits until the node prints its address.
    fn start(&mut self) -> Result<()> {
        let printed = self.home.join("printed");
        let mut up = self.althing(&["up", "--listen", "127.0.0.1:0"]);
        up.env("ALTHING_AI_PROGRAM", self.models);
        up.stdout(File::create(&printed).map_err(at(&printed))?);
        let node = self.node.insert(up.spawn().map_err(|error| unstarted(&up, &error))?);
        let begun = Instant::now();
        while !fs::read_to_string(&printed).map_err(at(&printed))?.contains("http://") {
            if let Some(status) = node.try_wait().map_err(at(self.binary))? {
                return Err(format!("the node ended while it started: {status}"));
            }
            if begun.elapsed() > START_MAX {
                return Err(format!("the node has not started in {} s", START_MAX.as_secs()));
            }
            thread::sleep(Duration::from_millis(100));
        }
        Ok(())
    }
}

impl Drop for Trial<'_> {
    fn drop(&mut self) {
        if let Some(node) = &mut self.node {
            node.kill().and_then(|()| node.wait()).ok();
        }
        fs::remove_dir_all(&self.home).ok();
    }
}
