//! `cargo xtask dist`: the binaries for a PC and for a board. Each binary runs a node before it gets
//! into `target/dist`.

use crate::{
    Result,
    checkout::{release_althing, target_dir},
    command::{output, run, step, unstarted},
    cross::{AARCH64, Processor, X86_64},
    node,
};
use std::{
    env,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    process::{self, Child, Command},
    thread,
    time::{Duration, Instant},
};

/// How long a node may take to start under the emulator, on a busy machine.
const START_MAX: Duration = Duration::from_secs(300);
const KEY: &str = "/notes/first";

/// Builds the binary for the processor `only`, or for all processors.
pub(crate) fn build(only: Option<&str>) -> Result<()> {
    let mut processors = vec![X86_64, AARCH64];
    processors.retain(|processor| only.is_none_or(|name| name == processor.name));
    if let (Some(name), []) = (only, &processors[..]) {
        return Err(format!("dist does not know the processor {name:?}; use x86_64 or aarch64"));
    }
    // Without Node.js the build succeeds too, and the binary lacks the page.
    node::provide()?;
    let dist = target_dir().join("dist");
    fs::create_dir_all(&dist).map_err(at(&dist))?;
    for processor in processors {
        let name = processor.name;
        let built = step(&format!("building althing for {name}"), || compile(processor))?;
        step(&format!("running a node on {name}"), || try_out(processor, &built))?;
        let binary = dist.join(format!("althing-{name}"));
        fs::copy(&built, &binary).map_err(at(&binary))?;
        println!("{}", binary.display());
    }
    Ok(())
}

fn compile(processor: Processor) -> Result<PathBuf> {
    if processor.is_here() {
        return release_althing();
    }
    // The compiler may be another one, and must not replace the files of `target/release`.
    let dir = target_dir().join("cross");
    run(processor.cargo_build(&dir)?.args(["--release", "--package", "althing-cli"]))?;
    Ok(dir.join(processor.target()).join("release/althing"))
}

/// Founds a realm, runs its node, and writes and reads a key.
fn try_out(processor: Processor, binary: &Path) -> Result<()> {
    let home = env::temp_dir().join(format!("althing-dist-{}", process::id()));
    fs::create_dir(&home).map_err(at(&home))?;
    let mut trial = Trial { processor, binary, home, node: None };
    trial.start()?;
    output(&mut trial.althing(&["kv", "put", KEY, processor.name]))?;
    let read = output(&mut trial.althing(&["kv", "get", KEY]))?;
    if read.trim_end() != processor.name {
        return Err(format!("{KEY}: wrote {:?}, and read {read:?}", processor.name));
    }
    Ok(())
}

/// A realm in a temporary folder. The folder and the node end with this value.
struct Trial<'a> {
    processor: Processor,
    binary: &'a Path,
    home: PathBuf,
    node: Option<Child>,
}

impl Trial<'_> {
    /// A command that touches neither the user's keys nor the user's node.
    fn althing(&self, args: &[&str]) -> Command {
        let mut command = self.processor.command(self.binary);
        for (name, _) in env::vars_os() {
            if ["ALTHING_", "XDG_"].iter().any(|own| name.to_string_lossy().starts_with(own)) {
                command.env_remove(name);
            }
        }
        command.env("HOME", &self.home).args(args);
        command
    }

    /// Starts the node, and waits until the node prints its address.
    fn start(&mut self) -> Result<()> {
        let printed = self.home.join("printed");
        let mut up = self.althing(&["up", "--listen", "127.0.0.1:0"]);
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

fn at(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}
