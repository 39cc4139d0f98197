//! Contracts, actors, drivers, extensions and transforms in Rust. The exports of the guest's macro decide its kind and
//! its world.
//!
//! They need the standard library for wasm32-unknown-unknown. The first of these that works is taken:
//!
//! 1. the user's own toolchain, when it has the target;
//! 2. the same after `rustup target add`, when there is rustup;
//! 3. Debian's packages, which bring the library as source: it is built along with the contract.
//!
//! A project may ask for the library on WASI instead, which only the first two have.

mod standard;

use crate::{
    Project, Tools,
    command::{run, works},
    description,
    install::{debian_has, debian_install},
    prepare::prepared,
    project::write_if_changed,
    transform,
};
use althing_protocol::{Error, Result, file_error};
use serde::Deserialize;
use standard::{Target, USE_WASI};
use std::{
    env, fs,
    io::{IsTerminal as _, stderr},
    path::{Path, PathBuf},
    process::Command,
};
use wasi_preview1_component_adapter_provider::{
    WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME, WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER,
};

const DEBIAN_PACKAGES: [&str; 4] = ["rustc-web", "cargo-web", "rust-web-src", "lld-19"];

/// Builds the component of `project`, or the module of a transform.
pub(crate) fn build(project: &Project, tools: &Tools, component: &Path) -> Result<()> {
    let target_dir = target_dir(component.parent().unwrap_or(component));
    let Library { name, target } = Library::of(project)?;
    let mut cargo = match target {
        Target::Bare => tools.toolchain()?.cargo(),
        Target::Wasi => cargo_for_wasi(tools)?,
    };
    cargo
        .args(["build", "--release", "--lib", "--target", target.name()])
        // A terminal shows progress. Other outputs get only diagnostics.
        .args((!stderr().is_terminal()).then_some("--quiet"))
        .args(tools.is_locked.then_some("--locked"))
        .arg("--target-dir")
        .arg(&target_dir)
        .current_dir(project.dir())
        .env("CARGO_ENCODED_RUSTFLAGS", flags(project));
    run(&mut cargo, "fix the compiler errors above").map_err(|error| {
        if target == Target::Wasi || !wants_randomness(project) {
            return error;
        }
        // Without a module, the kind of the guest is not known.
        let advice = format!(
            "if a crate lacks a source of random numbers, {USE_WASI}; but an actor, a transform or a \
             placement program must get such values as input"
        );
        error.reworded(format!("{}; {advice}", error.message))
    })?;
    let module = target_dir.join(target.name()).join("release").join(format!("{name}.wasm"));
    let mut module = fs::read(&module).map_err(|e| {
        let error = file_error(&module, &e).message;
        Error::invalid(format!(
            "{error}; Cargo.toml must have `[lib] crate-type = [\"cdylib\", \"rlib\"]`"
        ))
    })?;
    match target {
        Target::Bare => {
            standard::warnings(project.name(), &module).iter().for_each(|it| tools.notify(it));
        }
        Target::Wasi => standard::check_may_use_wasi(project.name(), &module)?,
    }
    if transform::is_transform(&module) {
        return write_if_changed(component, &transform::package(project.name(), &module)?);
    }
    let description = description::take(project.name(), tools, &mut module);
    let module = prepared(project.name(), module)?;
    let mut bytes = component_of(project.name(), &module, target)?;
    description::attach(project.name(), tools, &mut bytes, description);
    write_if_changed(component, &bytes)
}

/// The command that runs the tests of `project`, natively.
pub(crate) fn tests(project: &Project, tools: &Tools, out: &Path) -> Result<Command> {
    let mut cargo = native_cargo(tools)?;
    cargo
        .args(["test", "--quiet"])
        .args(tools.is_locked.then_some("--locked"))
        .arg("--target-dir")
        .arg(target_dir(out))
        .current_dir(project.dir());
    Ok(cargo)
}

/// Cargo's target directory for a package built into `out`.
fn target_dir(out: &Path) -> PathBuf {
    out.join("cargo")
}

/// Stack of a guest in linear memory. Each call gets fresh memory, and a small stack is faster to set up than the
/// linker's default of 1 MiB. The stack must be large enough to parse and check JSON of 64 levels.
const STACK_BYTES: u32 = 256 << 10;

/// Keeps paths of this machine out of panic messages, so that a guest has the same hash wherever
/// it is built with the same toolchain.
fn flags(project: &Project) -> String {
    let variable = |name: &str| env::var_os(name).map(PathBuf::from);
    let cargo_home = variable("CARGO_HOME").or_else(|| Some(variable("HOME")?.join(".cargo")));
    let mut flags = vec![format!("-Clink-arg=-zstack-size={STACK_BYTES}")];
    // Cargo names the files inside the project by relative paths. Without the flag, all projects can share a build.
    if project.root() != project.dir() {
        flags.push(format!("--remap-path-prefix={}=althing", project.root().display()));
    }
    if let Some(cargo_home) = cargo_home {
        flags.push(format!("--remap-path-prefix={}=cargo", cargo_home.display()));
    }
    flags.join("\u{1f}")
}

/// Whether the project depends on the crate through which all others get random numbers.
fn wants_randomness(project: &Project) -> bool {
    let lock = fs::read_to_string(project.dir().join("Cargo.lock")).unwrap_or_default();
    lock.lines().any(|line| line == r#"name = "getrandom""#)
}

/// The library that the package makes.
#[derive(Debug)]
struct Library {
    name: String,
    target: Target,
}

impl Library {
    fn of(project: &Project) -> Result<Self> {
        #[derive(Deserialize)]
        struct Cargo {
            package: Package,
            lib: Option<Lib>,
        }
        #[derive(Deserialize)]
        struct Package {
            name: String,
            #[serde(default)]
            metadata: Metadata,
        }
        #[derive(Default, Deserialize)]
        struct Metadata {
            #[serde(default)]
            althing: Settings,
        }
        #[derive(Default, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        struct Settings {
            wasi: bool,
        }
        #[derive(Deserialize)]
        struct Lib {
            name: Option<String>,
        }
        let path = project.dir().join("Cargo.toml");
        let text = fs::read_to_string(&path).map_err(|e| file_error(&path, &e))?;
        let Cargo { package, lib } = toml::from_str(&text)
            .map_err(|e| Error::invalid(format!("{}: is not a package: {e}", path.display())))?;
        Ok(Self {
            name: lib.and_then(|lib| lib.name).unwrap_or_else(|| package.name.replace('-', "_")),
            target: if package.metadata.althing.wasi { Target::Wasi } else { Target::Bare },
        })
    }
}

fn component_of(name: &str, module: &[u8], target: Target) -> Result<Vec<u8>> {
    let encoder = wit_component::ComponentEncoder::default();
    let encoder = match target {
        Target::Bare => Ok(encoder),
        // The SDK imports a subset of WASI itself, which cannot be merged with the adapter's full interfaces.
        Target::Wasi => encoder
            .merge_imports_based_on_semver(false)
            .adapter(WASI_SNAPSHOT_PREVIEW1_ADAPTER_NAME, WASI_SNAPSHOT_PREVIEW1_REACTOR_ADAPTER),
    };
    encoder
        .and_then(|encoder| encoder.module(module))
        .and_then(|encoder| encoder.validate(true).encode())
        .map_err(|e| {
            Error::invalid(format!(
                "{name}: cannot be turned into a component: {e:#}; does its source use `contract!(...)`, \
                 `actor!(...)`, `driver!(...)`, `extension!(...)`, `placement!(...)`, `task!(...)` or \
                 `transform!(...)`?"
            ))
        })
}

/// The Rust toolchain that compiles for wasm32.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Toolchain {
    /// The user's toolchain, which has the target.
    Own,
    /// Debian's toolchain, with the standard library as source.
    Debian,
}

impl Toolchain {
    pub(crate) fn find(tools: &Tools) -> Result<Self> {
        if provide_target(tools, Target::Bare) {
            return Ok(Self::Own);
        }
        if !debian_has(&DEBIAN_PACKAGES) {
            let target = Target::Bare.name();
            let has_rustup = works(Command::new("rustup").arg("--version"));
            let first = if has_rustup { "" } else { "install Rust with rustup, then run " };
            let advice = format!(
                "guests in Rust need a standard library for {target}: {first}`rustup target add \
                 {target}`, or as root on Debian `apt-get install {}`",
                DEBIAN_PACKAGES.join(" ")
            );
            debian_install(tools, &DEBIAN_PACKAGES, &advice)?;
        }
        tools.notify(&format!("using Debian's {}", DEBIAN_PACKAGES.join(", ")));
        Ok(Self::Debian)
    }

    fn cargo(self) -> Command {
        match self {
            Self::Own => Command::new(own_cargo()),
            Self::Debian => {
                let mut cargo = debian_cargo();
                cargo
                    .args(["-Z", "build-std=std,panic_abort"])
                    .env("RUSTC_BOOTSTRAP", "1")
                    .env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER", "wasm-ld-19");
                cargo
            }
        }
    }
}

/// The cargo that started this process, else the first in `PATH`.
fn own_cargo() -> std::ffi::OsString {
    env::var_os("CARGO").unwrap_or_else(|| "cargo".into())
}

fn debian_cargo() -> Command {
    // Absolute paths, because the short names may resolve to rustup's proxies.
    let mut cargo = Command::new("/usr/bin/cargo");
    cargo.env_remove("RUSTUP_TOOLCHAIN").env("RUSTC", "/usr/bin/rustc");
    cargo
}

/// A cargo for native builds. Any toolchain will do.
fn native_cargo(tools: &Tools) -> Result<Command> {
    if works(Command::new(own_cargo()).arg("--version")) {
        return Ok(Command::new(own_cargo()));
    }
    tools.toolchain().map(|_| debian_cargo())
}

fn cargo_for_wasi(tools: &Tools) -> Result<Command> {
    if provide_target(tools, Target::Wasi) {
        return Ok(Command::new(own_cargo()));
    }
    Err(Error::unavailable(format!(
        "Cargo.toml: has `wasi = true`, which needs a standard library for {0}; run `rustup target add \
         {0}`, or remove that line",
        Target::Wasi.name()
    )))
}

/// Adds `target` to the user's toolchain if it is missing and there is rustup. Says whether it is there now.
fn provide_target(tools: &Tools, target: Target) -> bool {
    if has_target(target) {
        return true;
    }
    if !works(Command::new("rustup").arg("--version")) {
        return false;
    }
    tools.notify(&format!("adding the target {} to the toolchain, with rustup", target.name()));
    works(Command::new("rustup").args(["target", "add", target.name()])) && has_target(target)
}

/// Whether the active toolchain has a standard library for `target`.
fn has_target(target: Target) -> bool {
    let rustc = env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let output =
        Command::new(rustc).args(["--print", "target-libdir", "--target", target.name()]).output();
    output.is_ok_and(|output| {
        let dir = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        // The directory may be there without the library.
        let mut files = fs::read_dir(dir).into_iter().flatten().flatten();
        files.any(|file| file.file_name().to_string_lossy().starts_with("libstd-"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_library_has_the_name_that_cargo_gives_it() {
        let dir = tempfile::tempdir().unwrap();
        let write = |file: &str, text: &str| {
            let path = dir.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("althing.toml", "name = \"x\"");
        fs::create_dir_all(dir.path().join("vendor/sdk/rust")).unwrap();
        fs::create_dir_all(dir.path().join("vendor/wit/contract")).unwrap();
        for (text, name) in [
            ("[package]\nname = \"my-book\"", Ok("my_book")),
            ("[package]\nname = \"x\"\n[lib]\nname = \"contract\"", Ok("contract")),
            ("[package]\nname = \"x\"\n[lib]\ncrate-type = []", Ok("x")),
            ("[package]\nname = \"x\"\nmetadata.althing.wsai = true", Err("unknown field `wsai`")),
            ("[workspace]", Err("is not a package")),
        ] {
            write("Cargo.toml", text);
            let found = Library::of(&Project::open(dir.path()).unwrap());
            match name {
                Ok(name) => assert_eq!(found.unwrap().name, name),
                Err(words) => assert!(found.unwrap_err().message.contains(words), "{text}"),
            }
        }
    }

    #[test]
    fn a_module_that_is_not_a_contract_reports_what_is_missing() {
        let empty = b"\0asm\x01\0\0\0";
        assert!(
            component_of("x", &empty[..7], Target::Bare).unwrap_err().message.contains("contract!")
        );
    }
}
