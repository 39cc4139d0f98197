//! Tests the clients in `clients/`, and checks that a node conforms to its OpenAPI document.
//!
//! `clients/generate.py` generates both clients' types from a node's document. `ALTHING_BLESS=1` rewrites these files.
//! Otherwise a difference is a failure.

use super::{tested, untested};
use crate::{
    Result,
    checkout::{debug_althing, root},
    command::{self, run},
    counts::{Runner, Tested},
    guests,
    tools::{self, python},
};
use std::{
    env,
    ffi::OsStr,
    fs,
    io::{BufRead, BufReader},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

const PYTHON: [&str; 4] =
    ["datamodel-code-generator==0.114.0", "mypy==2.5.0", "ruff==0.17.8", "schemathesis==4.32.5"];

/// Calls that create the data used by the OpenAPI examples.
const STATE: [(&str, &str); 4] = [
    ("action:kv.put.v1", r#"{"key": "/notes/first", "value": "hello"}"#),
    ("action:actor.spawn.v1", r#"{"actor": "bank/alice", "program": "ledger"}"#),
    ("action:actor.spawn.v1", r#"{"actor": "home/heating", "program": "ledger"}"#),
    (
        "action:program.call.v1",
        r#"{"program": "counter", "method": "increment", "args": {"by": 2}}"#,
    ),
];

pub(super) fn test() -> Result<Tested> {
    let bin = python_tools()?;
    let typescript = root().join("clients/typescript");
    let npm = |args: &[&str]| {
        let mut npm = Command::new("npm");
        npm.args(args).current_dir(&typescript).env("PATH", tools::path());
        npm
    };
    let install = ["ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
    run(npm(&install).stdout(Stdio::null()))?;

    let node = Node::start(&debug_althing()?)?;
    let mut generate = node.command(bin.join("python"));
    generate.arg(root().join("clients/generate.py"));
    if env::var_os("ALTHING_BLESS").is_none_or(|value| value != "1") {
        generate.arg("--check");
    }
    untested(&mut generate)?;

    check_python(&bin)?;
    untested(&mut npm(&["run", "--silent", "check"]))?;

    let mut unittest = node.command("python3");
    unittest.args(["-m", "unittest"]).current_dir(root().join("clients/python"));
    let mut sum = tested(Runner::Python, &mut unittest)?;
    let mut tests = npm(&["test", "--silent"]);
    sum += tested(Runner::Node, tests.env("ALTHING_DATA", node.data()))?;

    untested(&mut schemathesis(&bin, &node)?)?;
    Ok(Tested { passed: sum.passed + 1, ..sum })
}

/// Installs the Python linters and generators, and returns their `bin` folder.
pub(super) fn python_tools() -> Result<PathBuf> {
    python::environment(&PYTHON)
}

fn check_python(bin: &Path) -> Result<()> {
    let cache = root().join("target/tmp/checks");
    let clients = root().join("clients");
    run(Command::new(bin.join("mypy"))
        .arg("--cache-dir")
        .arg(cache.join("mypy-clients"))
        .args([".", "../generate.py"])
        .current_dir(clients.join("python")))?;
    run(Command::new(bin.join("ruff"))
        .args(["check", "--config", "python/pyproject.toml", "--cache-dir"])
        .arg(cache.join("ruff"))
        .args(["python", "generate.py"])
        .current_dir(clients))
}

/// Sends valid and invalid requests. Fails on an undocumented response.
fn schemathesis(bin: &Path, node: &Node) -> Result<Command> {
    let mut schemathesis = node.command(bin.join("schemathesis"));
    schemathesis
        .arg("--config-file")
        .arg(root().join("clients/schemathesis.toml"))
        .arg("run")
        .arg(format!("{}/v1/openapi.json", node.read("address")?))
        .env("ALTHING_TOKEN", node.read("callers/local.token")?);
    Ok(schemathesis)
}

/// A node with test data, running in its own directory.
struct Node {
    home: PathBuf,
    process: Child,
}

impl Node {
    fn start(althing: &Path) -> Result<Self> {
        let home = root().join("target/tmp/clients");
        let failed = |error| format!("{}: {error}", home.display());
        if home.exists() {
            fs::remove_dir_all(&home).map_err(failed)?;
        }
        fs::create_dir_all(&home).map_err(failed)?;
        let mut up = Self::with_home(&home, althing);
        up.args(["up", "--json", "--listen", "127.0.0.1:0"]).stdout(Stdio::piped());
        let mut process = up.spawn().map_err(|error| command::unstarted(&up, &error))?;
        let said = process.stdout.take().map(BufReader::new);
        let node = Self { home, process };
        // The node prints its address once it is serving.
        if said.and_then(|said| said.lines().next()).is_none() {
            return Err("the node ended before it served".into());
        }
        for program in ["counter", "ledger"] {
            let package = guests::out().join(program).with_extension("wasm");
            run(node.command(althing).arg("deploy").arg(package).stdout(Stdio::null()))?;
        }
        for (operation, input) in STATE {
            let mut call = node.command(althing);
            run(call.args(["ops", "call", operation, input]).stdout(Stdio::null()))?;
        }
        Ok(node)
    }

    /// Builds a command that uses this node by default.
    fn command(&self, program: impl AsRef<OsStr>) -> Command {
        Self::with_home(&self.home, program)
    }

    fn with_home(home: &Path, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        // Clear `ALTHING_*` variables, which may point to a production node.
        let own = env::vars_os().map(|(name, _)| name);
        for name in own.filter(|name| name.to_string_lossy().starts_with("ALTHING_")) {
            command.env_remove(name);
        }
        command
            .current_dir(home)
            .env("HOME", home)
            .env("XDG_CONFIG_HOME", home.join("config"))
            .env("ALTHING_DATA", home.join("data"))
            .env("ALTHING_CACHE", root().join("target"))
            .env("ALTHING_NODE_BACKGROUND_NICENESS", "0")
            .env("ALTHING_LOG", "warn")
            .env("PATH", tools::path())
            .env("PYTHONDONTWRITEBYTECODE", "1");
        command
    }

    fn data(&self) -> PathBuf {
        self.home.join("data")
    }

    /// Reads a file from the node's data directory.
    fn read(&self, name: &str) -> Result<String> {
        let path = self.data().join(name);
        let text = fs::read_to_string(&path);
        text.map(|text| text.trim().to_owned())
            .map_err(|error| format!("{}: {error}", path.display()))
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
