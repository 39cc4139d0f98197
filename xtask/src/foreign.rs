//! Builds the web apps in `crates/cli/tests/foreign/` with their own toolchains, without `althing` or its SDKs.
//!
//! Steps and tests name them like guests: `foreign/axum` becomes `target/foreign/axum.wasm`.

use crate::{
    Result,
    checkout::{at, cargo, lock, root},
    command::{quietly, run},
    tools::{self, Tool, python},
};
use std::{
    env, fs,
    hash::{DefaultHasher, Hash as _, Hasher as _},
    io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

pub(crate) const SOURCES: &str = "crates/cli/tests/foreign";

/// The crates whose `wit/deps` hold WASI's interfaces. They are downloaded, but never compiled.
const WIT_CRATES: [&str; 3] =
    ["wasmtime-wasi-http@48.0.12", "wasmtime-wasi-keyvalue@48.0.8", "wasmtime-wasi-config@48.0.8"];
/// It has no dependencies, so it needs no lock file.
const COMPONENTIZE_PY: &str = "componentize-py==0.25.1";

pub(crate) struct App {
    name: &'static str,
    folder: &'static str,
    pub(crate) compiler: &'static Tool,
    /// Builds a copy of the project, which has `wit/` beside it, and returns the component.
    compile: fn(&Path) -> Result<PathBuf>,
}

const AXUM: App = App {
    name: "axum",
    folder: "axum",
    compiler: &tools::RUST_WASI,
    compile: |project| with_cargo(project, "probe"),
};
const HELLO: App = App { name: "hello", compile: |project| with_cargo(project, "hello"), ..AXUM };
const PYTHON: App = App {
    name: "python",
    folder: "python",
    compiler: &tools::PYTHON,
    compile: with_componentize_py,
};
const HONO: App = App { name: "hono", folder: "hono", compiler: &tools::NODE, compile: with_jco };

/// The app that a name like `foreign/axum` stands for.
pub(crate) fn named(project: &str) -> Option<App> {
    let name = project.strip_prefix("foreign/")?;
    [AXUM, HELLO, PYTHON, HONO].into_iter().find(|app| app.name == name)
}

pub(crate) fn build_for_bench() -> Result<()> {
    [AXUM, HELLO].iter().try_for_each(|app| app.build().map(drop))
}

impl App {
    /// Builds the app if its sources have changed. A needless build would cost minutes: the interpreters come out
    /// different each time, so nodes would compile them again.
    pub(crate) fn build(&self) -> Result<PathBuf> {
        let scratch = root().join("target/foreign").join(self.name);
        let component = scratch.with_extension("wasm");
        let stamp = scratch.with_extension("sources");
        let _turn = lock(&scratch.with_extension("lock"))?;
        let sources = [self.folder, "wit"].map(|folder| root().join(SOURCES).join(folder));
        let fingerprint = fingerprint(&sources)?;
        if component.exists() && fs::read_to_string(&stamp).is_ok_and(|it| it == fingerprint) {
            return Ok(component);
        }

        eprintln!("building foreign/{}", self.name);
        (self.compiler.provide)()?;
        if scratch.exists() {
            fs::remove_dir_all(&scratch).map_err(at(&scratch))?;
        }
        fs::create_dir(&scratch).map_err(at(&scratch))?;
        run(Command::new("cp").arg("-R").args(&sources).arg(&scratch))?;
        for package in WIT_CRATES {
            let wit = download(package)?.join("wit/deps");
            run(Command::new("cp").arg("-RT").arg(wit).arg(scratch.join("wit/deps")))?;
        }
        let built = (self.compile)(&scratch.join(self.folder))?;
        fs::rename(&built, &component).map_err(at(&built))?;
        fs::write(&stamp, fingerprint).map_err(at(&stamp))?;
        fs::remove_dir_all(&scratch).map_err(at(&scratch))?;
        Ok(component)
    }
}

fn with_cargo(project: &Path, binary: &str) -> Result<PathBuf> {
    let target = root().join("target/foreign/cargo");
    let mut build = cargo();
    build.args(["build", "--quiet", "--locked", "--release", "--target", "wasm32-wasip2"]);
    run(build.args(["--bin", binary, "--target-dir"]).arg(&target).current_dir(project))?;
    // Cargo's file is a hard link into its cache, which the next build may overwrite.
    let component = project.join("app.wasm");
    let built = target.join(format!("wasm32-wasip2/release/{binary}.wasm"));
    fs::copy(&built, &component).map_err(at(&built))?;
    Ok(component)
}

fn with_componentize_py(project: &Path) -> Result<PathBuf> {
    let mut build = Command::new(python::environment(&[COMPONENTIZE_PY])?.join("componentize-py"));
    build.args(["--wit-path", "../wit", "--world", "app", "componentize", "app"]);
    run(build.args(["--output", "app.wasm"]).current_dir(project).stdout(Stdio::null()))?;
    Ok(project.join("app.wasm"))
}

fn with_jco(project: &Path) -> Result<PathBuf> {
    let install = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
    for args in [&install[..], &["run", "build"]] {
        run(tools::command("npm").args(args).current_dir(project).stdout(Stdio::null()))?;
    }
    Ok(project.join("app.wasm"))
}

/// Has cargo download and unpack `package` (`NAME@VERSION`), and returns its folder.
fn download(package: &str) -> Result<PathBuf> {
    quietly(cargo().args(["info", package]).current_dir("/"))?;
    let home = env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.unwrap_or_else(|| env::home_dir().unwrap_or_default().join(".cargo"));
    let unpacked = home.join("registry/src");
    let registries = fs::read_dir(&unpacked).map_err(at(&unpacked))?.flatten();
    registries
        .map(|registry| registry.path().join(package.replace('@', "-")))
        .find(|folder| folder.is_dir())
        .ok_or_else(|| format!("{package}: cargo did not unpack it in {}", unpacked.display()))
}

fn fingerprint(sources: &[PathBuf]) -> Result<String> {
    let mut hasher = DefaultHasher::new();
    (WIT_CRATES, COMPONENTIZE_PY).hash(&mut hasher);
    for folder in sources {
        hash_below(folder, &mut hasher).map_err(at(folder))?;
    }
    Ok(format!("{:016x}", hasher.finish()))
}

fn hash_below(path: &Path, hasher: &mut DefaultHasher) -> io::Result<()> {
    path.file_name().hash(hasher);
    if path.is_file() {
        return fs::read(path).map(|bytes| bytes.hash(hasher));
    }
    let mut entries = fs::read_dir(path)?.collect::<io::Result<Vec<_>>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    entries.iter().try_for_each(|entry| hash_below(&entry.path(), hasher))
}
