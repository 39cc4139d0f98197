//! Cross-compilation, and running the result under an emulator.

use crate::{
    Result,
    checkout::cargo,
    command::works,
    tools::{debian, rust},
};
use std::{env, path::Path, process::Command};

/// A supported CPU architecture.
#[derive(Clone, Copy)]
pub(crate) struct Processor {
    /// The architecture name, as printed by `uname -m`.
    pub(crate) name: &'static str,
    /// The Debian architecture name.
    pub(crate) architecture: &'static str,
    /// Debian's packages with the linker, the C library and the emulator.
    packages: [&'static str; 3],
}

pub(crate) const X86_64: Processor = Processor {
    name: "x86_64",
    architecture: "amd64",
    packages: ["gcc-x86-64-linux-gnu", "libc6-dev-amd64-cross", "qemu-user"],
};
pub(crate) const AARCH64: Processor = Processor {
    name: "aarch64",
    architecture: "arm64",
    packages: ["gcc-aarch64-linux-gnu", "libc6-dev-arm64-cross", "qemu-user"],
};

impl Processor {
    /// Returns whether this is the host architecture.
    pub(crate) fn is_here(self) -> bool {
        self.name == env::consts::ARCH
    }

    pub(crate) fn target(self) -> String {
        format!("{}-unknown-linux-gnu", self.name)
    }

    pub(crate) fn emulator(self) -> String {
        format!("qemu-{}", self.name)
    }

    fn linker(self) -> String {
        format!("{}-linux-gnu-gcc", self.name)
    }

    /// Returns the binutils tool `name` for this architecture.
    pub(crate) fn binutil(self, name: &str) -> Command {
        match self.is_here() {
            true => Command::new(name),
            false => Command::new(format!("{}-linux-gnu-{name}", self.name)),
        }
    }

    /// Builds a command that runs `binary`, under the emulator if necessary.
    pub(crate) fn command(self, binary: &Path) -> Command {
        if self.is_here() {
            return Command::new(binary);
        }
        let mut command = Command::new(self.emulator());
        // Debian puts the target's libraries here. The emulator's own variable takes precedence.
        let libraries = format!("/usr/{}-linux-gnu", self.name);
        if env::var_os("QEMU_LD_PREFIX").is_none() && Path::new(&libraries).is_dir() {
            command.args(["-L", &libraries]);
        }
        command.arg(binary);
        command
    }

    /// `cargo build` for this processor, into `dir`. Installs the tools that are missing.
    pub(crate) fn cargo_build(self, dir: &Path) -> Result<Command> {
        self.cargo("build", dir)
    }

    /// Like [`Self::cargo_build`], but for any cargo subcommand.
    pub(crate) fn cargo(self, command: &str, dir: &Path) -> Result<Command> {
        self.provide_tools()?;
        let target = self.target();
        let linker = format!("CARGO_TARGET_{}_LINKER", target.to_uppercase().replace('-', "_"));
        let compiler = format!("CC_{}", target.replace('-', "_"));
        rust::provide_target(&target)?;
        let mut cargo = cargo();
        cargo.args([command, "--locked", "--target", &target, "--target-dir"]).arg(dir);
        for variable in [linker, compiler] {
            if env::var_os(&variable).is_none() {
                cargo.env(variable, self.linker());
            }
        }
        Ok(cargo)
    }

    fn provide_tools(self) -> Result<()> {
        let linker = self.linker();
        let emulator = self.emulator();
        let is_there = |program: &str| works(Command::new(program).arg("--version"));
        if is_there(&linker) && is_there(&emulator) {
            return Ok(());
        }
        provide(&self.packages, &format!("put {linker} and {emulator} into the path"))
    }
}

/// Installs any missing Debian packages.
fn provide(packages: &[&str], otherwise: &str) -> Result<()> {
    let install = packages.join(" ");
    debian::provide(packages, &format!("on Debian `apt-get install {install}`, else {otherwise}"))
}
