//! A test user with a temporary home directory and a node.

use crate::Running;
use althing_testing::checkout;
use serde_json::Value;
use std::{
    cell::OnceCell,
    env,
    fs::{self, File},
    io::Write as _,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
};
use tempfile::TempDir;

/// A user whose data, configuration and keys are in a temporary directory.
pub struct User {
    home: TempDir,
    /// The binary that runs the user's commands and node.
    pub binary: PathBuf,
    /// `ALTHING_CACHE`, which shares compiled guests between tests. `None` in tests of compilation.
    pub cache: Option<PathBuf>,
    /// Whether compilation, OCR and other background work keep their low priority, which starves them while other tests
    /// run.
    pub yields: bool,
}

/// A finished command's output and exit code.
#[derive(Debug)]
pub struct Ran {
    pub code: i32,
    pub out: String,
    pub err: String,
}

impl Default for User {
    fn default() -> Self {
        Self::new()
    }
}

impl User {
    pub fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        let cache = Some(checkout().join("target"));
        Self { home, binary: present_binary(), cache, yields: false }
    }

    /// A path in the user's home.
    pub fn path(&self, name: &str) -> PathBuf {
        self.home.path().canonicalize().unwrap().join(name)
    }

    pub fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(&self.binary);
        for (name, _) in env::vars().filter(|(name, _)| name.starts_with("ALTHING_")) {
            command.env_remove(name);
        }
        if let Some(folder) = &self.cache {
            command.env("ALTHING_CACHE", folder);
        }
        if !self.yields {
            command
                .env("ALTHING_NODE_BACKGROUND_NICENESS", "0")
                .env("ALTHING_AI_OCR_NICENESS", "0");
        }
        // Tests must not announce mDNS names on the host's network.
        command.env("ALTHING_HTTP_ANNOUNCE", "false");
        command
            .args(args)
            .env("HOME", self.home.path())
            .env("XDG_CONFIG_HOME", self.path("config"))
            .env("ALTHING_DATA", self.path("data"))
            .envs(toolchains())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
    }

    /// Runs a command to completion.
    pub fn run(&self, args: &[&str]) -> Ran {
        Ran::from(self.command(args).output().unwrap())
    }

    /// Runs a command with something on stdin.
    pub fn run_with(&self, args: &[&str], stdin: &[u8]) -> Ran {
        let mut child = self.command(args).stdin(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(stdin).unwrap();
        Ran::from(child.wait_with_output().unwrap())
    }

    /// Runs a command that must succeed, and returns its output without the trailing newline.
    pub fn says(&self, args: &[&str]) -> String {
        let ran = self.run(args);
        assert_eq!(ran.code, 0, "{args:?}: {ran:?}");
        ran.out.trim_end_matches('\n').to_owned()
    }

    /// Runs a command with `--json` that must succeed, and returns the parsed output.
    pub fn json(&self, args: &[&str]) -> Value {
        let text = self.says(&[args, &["--json"]].concat());
        serde_json::from_str(&text).unwrap_or_else(|e| panic!("{args:?}: {e}: {text}"))
    }

    /// Runs a command with `--json` that must fail. Returns the exit code, error kind and message.
    pub fn fails(&self, args: &[&str]) -> (i32, String, String) {
        let ran = self.run(&[args, &["--json"]].concat());
        let document: Value =
            serde_json::from_str(&ran.err).unwrap_or_else(|e| panic!("{args:?}: {e}: {ran:?}"));
        let text = |field: &str| document["error"][field].as_str().unwrap().to_owned();
        (ran.code, text("kind"), text("message"))
    }

    /// Runs `althing ARGS` in a pseudo-terminal with `typed` as input. All output is captured as stdout.
    pub fn run_on_terminal(&self, args: &str, typed: &str) -> Ran {
        let plain = self.command(&[]);
        let mut script = Command::new("script");
        script.args(["-qec", &format!("'{}' {args}", self.binary.display()), "/dev/null"]);
        script.envs(plain.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let mut child = script
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the test needs `script`");
        let mut keyboard = child.stdin.take().unwrap();
        keyboard.write_all(typed.as_bytes()).unwrap();
        child.wait_with_output().unwrap().into()
    }

    /// Runs a command with a closed pipe as its stdout.
    pub fn run_unheard(&self, args: &[&str]) -> Ran {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        Ran::from(self.command(args).stdout(writer).output().unwrap())
    }

    /// Starts a command that prints JSON lines until it is interrupted.
    pub fn start(&self, args: &[&str]) -> Running {
        self.start_for_people(&[args, &["--json"]].concat())
    }

    /// Starts a command that prints text until it is interrupted.
    pub fn start_for_people(&self, args: &[&str]) -> Running {
        Running::of(self.command(args).stderr(Stdio::inherit()).spawn().unwrap())
    }

    /// Starts the node and waits until it prints its address.
    pub fn up(&self) -> Running {
        self.up_with(&[]).0
    }

    /// Starts the node with extra flags, and also returns its startup output.
    pub fn up_with(&self, args: &[&str]) -> (Running, Value) {
        let mut node = self.start(&[&["up", "--listen", "127.0.0.1:0"], args].concat());
        let said = node.line();
        assert!(said["address"].as_str().unwrap().starts_with("http://127.0.0.1:"), "{said}");
        (node, said)
    }

    /// Deploys a guest that `cargo xtask guests` built.
    pub fn deploy(&self, guest: &str) {
        let (component, manifest) = package(guest);
        let component = component.to_str().unwrap();
        let manifest = manifest.to_str().unwrap();
        let deployed = self.json(&["deploy", component, "--manifest", manifest]);
        assert_eq!(deployed["state"], "activated");
        let again = self.json(&["deploy", component, "--manifest", manifest]);
        assert_eq!(again["state"], "unchanged");
    }

    /// Installs a single, fast-starting Rust driver as the node's only plugin.
    pub fn give_sensor(&self) {
        self.decline_shipped_plugins();
        fs::copy(althing_testing::built("plugins/bme280"), self.path("data/plugins/bme280.wasm"))
            .unwrap();
    }

    /// Marks the shipped plugins as previously installed, so that the node does not build them.
    pub fn decline_shipped_plugins(&self) {
        let shipped = fs::read_dir(checkout().join("packages/plugins")).unwrap();
        let names = shipped
            .map(|file| format!("{}\n", file.unwrap().path().file_stem().unwrap().display()));
        self.write("data/plugins/installed-once", &names.collect::<String>());
    }

    /// Writes a file in the home directory, creating its parents.
    pub fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
}

/// Returns the binary under test, which Cargo puts into the profile's folder, above the test binaries.
pub fn present_binary() -> PathBuf {
    let test = env::current_exe().unwrap();
    test.ancestors().find(|dir| dir.join(".cargo-lock").exists()).unwrap().join("althing")
}

/// The programs that `cargo xtask test` has installed, such as Go.
pub fn installed_programs() -> PathBuf {
    checkout().join("target/tools/bin")
}

/// The folder where `cargo xtask test` puts Go's cache, and a WASI command from crates.io.
pub fn wasi_tools() -> PathBuf {
    checkout().join("target/tools/wasi")
}

/// Points `project` at a shared cargo build directory, because all new projects have the same SDK dependencies.
pub fn share_rust_builds(project: &Path) {
    if !project.join("Cargo.toml").exists() {
        return;
    }
    let shared = claim_rust_builds();
    fs::create_dir_all(project.join("build")).unwrap();
    symlink(shared.canonicalize().unwrap(), project.join("build/cargo")).unwrap();
}

/// Locks the shared build directory until this test ends. Projects in different tests have the same names and would
/// overwrite each other's files.
pub(crate) fn claim_rust_builds() -> PathBuf {
    thread_local!(static CLAIM: OnceCell<File> = const { OnceCell::new() });
    let shared = checkout().join("target/guests/authors");
    fs::create_dir_all(&shared).unwrap();
    CLAIM.with(|claim| claim.get_or_init(|| File::open(&shared).unwrap()).lock().unwrap());
    shared
}

/// The real user's toolchain paths, which a temporary home would hide. Tools that builds install are shared with `cargo
/// xtask guests`.
fn toolchains() -> Vec<(&'static str, PathBuf)> {
    let home = env::home_dir().unwrap();
    let of = |name, dir| env::var_os(name).map_or_else(|| home.join(dir), PathBuf::from);
    let tools = checkout().join("target/tools");
    let mut found = vec![("ALTHING_TOOLS", tools)];
    for (name, dir) in [("CARGO_HOME", ".cargo"), ("RUSTUP_HOME", ".rustup")] {
        let dir = of(name, dir);
        found.extend(dir.exists().then_some((name, dir)));
    }
    found
}

/// Component and manifest of a guest.
pub fn package(guest: &str) -> (PathBuf, PathBuf) {
    let component = althing_testing::built(&format!("guests/{guest}"));
    (component, checkout().join("packages/guests").join(guest).join("althing.toml"))
}

impl From<Output> for Ran {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code().unwrap_or(-1),
            out: String::from_utf8_lossy(&output.stdout).into_owned(),
            err: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }
}
