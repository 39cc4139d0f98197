//! Cross-compilation, and running the result under an emulator.
//!
//! The build needs a standard library for the target. The first of these that works is taken:
//!
//! 1. the user's own toolchain, when it has the target;
//! 2. that toolchain after `rustup target add`, if rustup is installed;
//! 3. Debian's packages, which ship the library as source, so it is built too.

use crate::{
    Result,
    checkout::{cargo, cargo_at, root},
    command::{run, works},
    tools::debian,
};
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

/// Debian packages for the Rust toolchain and standard library source.
const RUST_PACKAGES: [&str; 3] = ["rustc-web", "cargo-web", "rust-web-src"];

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
        let mut cargo = toolchain(&target)?;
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

/// Finds a toolchain that has or can build the standard library for `target`.
fn toolchain(target: &str) -> Result<Command> {
    if has_target(target) {
        return Ok(cargo());
    }
    if works(Command::new("rustup").arg("--version")) {
        eprintln!("adding the target {target} to the toolchain, with rustup");
        // Ignore a failure: Debian's archive may be reachable even if rustup's server is not.
        run(Command::new("rustup").args(["target", "add", target])).ok();
        if has_target(target) {
            return Ok(cargo());
        }
    }
    provide(&RUST_PACKAGES, &format!("`rustup target add {target}`"))?;
    eprintln!("using Debian's {}", RUST_PACKAGES.join(", "));
    // Use full paths, because the short names could resolve to rustup.
    let mut cargo = cargo_at("/usr/bin/cargo");
    cargo
        .args(["-Z", "build-std=std,panic_abort"])
        .env_remove("RUSTUP_TOOLCHAIN")
        .env("RUSTC", "/usr/bin/rustc")
        .env("RUSTC_BOOTSTRAP", "1");
    Ok(cargo)
}

/// Whether the current toolchain has a standard library for `target`.
fn has_target(target: &str) -> bool {
    let rustc = env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let mut rustc = Command::new(rustc);
    rustc.args(["--print", "target-libdir", "--target", target]).current_dir(root());
    let Ok(output) = rustc.output() else { return false };
    let dir = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
    // The directory may be there without the library.
    fs::read_dir(dir).is_ok_and(|mut files| {
        files.any(|file| {
            file.is_ok_and(|file| file.file_name().to_string_lossy().starts_with("libstd-"))
        })
    })
}

/// Installs any missing Debian packages.
fn provide(packages: &[&str], otherwise: &str) -> Result<()> {
    let install = packages.join(" ");
    debian::provide(packages, &format!("on Debian `apt-get install {install}`, else {otherwise}"))
}
