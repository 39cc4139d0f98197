//! `cargo xtask test`: everything that must hold before a change is merged.

mod beside;
mod clients;
pub(crate) mod mail;
mod mcp;
pub(crate) mod neighbours;
mod s3;

use crate::{
    Result,
    bench::EXTISM,
    browser,
    checkout::{build_for_tests, cargo, debug_althing, root, target_dir},
    command::{self, output, works},
    counts::{Runner, Tested},
    debian, guests, model, plugins, transforms,
};
use beside::Beside;
use std::{
    fs,
    io::{BufRead, BufReader, Read},
    process::{Command, ExitCode, Stdio},
    thread,
    time::{Duration, Instant},
};

type Step = fn() -> Result<Tested>;

/// The steps, in their order. A step says how many tests it ran.
const STEPS: &[(&str, Step)] = &[
    ("format", format),
    ("purity of the machine", purity),
    ("tools of the page", browser_tools),
    ("build", build),
    ("guests", build_guests),
    ("tests", tests),
    ("documentation tests", doc_tests),
    // The bench runs alone. It measures OCR, which has the lowest priority and starves beside a compiler.
    ("bench, a glimpse", bench),
    ("page", page),
    ("lints", lints),
    ("licences and advisories", deny),
    ("patches of the engine", patches),
];

/// Each of these steps leaves a core idle, and so does the page. So a whole run does them in a second process,
/// from the step [`FORK`] on.
const BESIDE: &[(&str, Step)] = &[
    ("tests of the guests", guest_tests),
    ("tests of the SDKs", sdk_tests),
    ("clients", clients::test),
    ("s3", s3::test),
    ("mcp", mcp::test),
];

const FORK: &str = "page";

/// The cargo workspaces beside the main one.
const GUEST_WORKSPACES: [&str; 4] = ["guests", "transforms", "extensions", "tasks"];

/// What the deterministic core must not reach, whatever brings it along.
const IMPURE: &[(&str, &str)] = &[
    ("tokio", "an async runtime"),
    ("mio", "an async runtime"),
    ("async-std", "an async runtime"),
    ("smol", "an async runtime"),
    ("rand", "chance comes from the log"),
    ("openraft", "the log drives the machine"),
    ("raft-log", "the log drives the machine"),
    ("hyper", "the network"),
    ("tonic", "the network"),
    ("axum", "the network"),
    ("socket2", "the network"),
    ("chrono", "time comes from the log"),
    ("time", "time comes from the log"),
];

/// Runs the steps whose names contain one of `parts`, or all steps, up to the first that fails.
pub(crate) fn run(parts: &[String]) -> Result<ExitCode> {
    let start = Instant::now();
    let sum = if parts.is_empty() { run_all()? } else { run_steps(&chosen(parts)?) };
    eprintln!("\n{} in all", shown(start.elapsed()));
    println!("{} passed, {} failed", sum.passed, sum.failed);
    Ok(if sum.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn chosen(parts: &[String]) -> Result<Vec<(&'static str, Step)>> {
    let all = || STEPS.iter().chain(BESIDE).copied();
    if let Some(part) = parts.iter().find(|part| !all().any(|(name, _)| name.contains(*part))) {
        let names: Vec<_> = all().map(|(name, _)| name).collect();
        return Err(format!("no step has {part:?} in its name; there are: {}", names.join(", ")));
    }
    Ok(all().filter(|(name, _)| parts.iter().any(|part| name.contains(part))).collect())
}

fn run_all() -> Result<Tested> {
    let (before, after) =
        STEPS.split_at(STEPS.iter().take_while(|(name, _)| *name != FORK).count());
    let mut sum = run_steps(before);
    if sum.failed == 0 {
        let names: Vec<_> = BESIDE.iter().map(|(name, _)| *name).collect();
        let beside = Beside::start(&names)?;
        sum += run_steps(after);
        sum += beside.finish()?;
    }
    Ok(sum)
}

fn run_steps(steps: &[(&str, Step)]) -> Tested {
    let mut sum = Tested::default();
    for (name, step) in steps {
        eprintln!("\n== {name}");
        let begun = Instant::now();
        sum += step().unwrap_or_else(|error| {
            eprintln!("{error}");
            // A step that fails without a test to blame is one failure.
            Tested { passed: 0, failed: 1 }
        });
        let took = shown(begun.elapsed());
        if sum.failed > 0 {
            eprintln!("== {name}: FAILED, {took}");
            break;
        }
        eprintln!("== {name}: fine, {took}");
    }
    sum
}

fn shown(time: Duration) -> String {
    let seconds = time.as_secs();
    if seconds < 60 {
        return format!("{:.1} s", time.as_secs_f64());
    }
    format!("{} min {:02} s", seconds / 60, seconds % 60)
}

fn format() -> Result<Tested> {
    untested(cargo().args(["fmt", "--all", "--check"]))?;
    for workspace in GUEST_WORKSPACES {
        untested(guests::cargo_in(workspace).args(["fmt", "--all", "--check"]))?;
    }
    untested(cargo().args(["fmt", "--check", "--manifest-path", EXTISM]))?;
    untested(plugins::in_rust().args(["fmt", "--check"]))
}

fn lints() -> Result<Tested> {
    let clippy = ["clippy", "--locked", "--workspace", "--all-targets", "--", "-D", "warnings"];
    untested(cargo().args(clippy))?;
    for workspace in GUEST_WORKSPACES {
        untested(guests::cargo_in(workspace).args(clippy))?;
    }
    plugins::lint().map(|()| Tested::default())
}

fn browser_tools() -> Result<Tested> {
    browser::provide()?;
    browser::install().map(|()| Tested::default())
}

/// Everything that the steps after this one run.
fn build() -> Result<Tested> {
    build_for_tests().map(|()| Tested::default())
}

fn build_guests() -> Result<Tested> {
    guests::build(&debug_althing()?).map(|_| Tested::default())
}

fn tests() -> Result<Tested> {
    if !works(Command::new("curl").arg("--version")) {
        debian::provide(&["curl"], "the tests need curl; install it")?;
    }
    if !works(Command::new("prometheus").arg("--version")) {
        debian::provide(&["prometheus"], "the tests need prometheus; install it")?;
    }
    neighbours::provide_broker()?;
    mail::provide_server()?;
    model::provide()?;
    if has("nextest") {
        // Many tests wait for elections and leases. One test more than there are cores fills these gaps.
        let threads = thread::available_parallelism().map_or(1, usize::from) + 1;
        let mut nextest = cargo();
        nextest.args(["nextest", "run", "--locked", "--workspace", "--test-threads"]);
        return tested(Runner::Nextest, nextest.arg(threads.to_string()));
    }
    let every = ["test", "--locked", "--workspace", "--lib", "--bins", "--tests"];
    tested(Runner::Cargo, cargo().args(every))
}

fn doc_tests() -> Result<Tested> {
    tested(Runner::Cargo, cargo().args(["test", "--locked", "--workspace", "--doc"]))
}

/// The guests are libraries as well: their tests run without a node, on this machine. Then the
/// components of actors play their scenarios.
fn guest_tests() -> Result<Tested> {
    let althing = debug_althing()?;
    let mut sum = Tested::default();
    for workspace in ["guests", "extensions", "tasks"] {
        let mut cargo = guests::cargo_in(workspace);
        sum += tested(Runner::Cargo, cargo.args(["test", "--locked", "--workspace"]))?;
    }
    let others = guests::other_tests(&althing)?.into_iter().chain(plugins::tests());
    for (runner, mut command) in others.chain(transforms::tests()) {
        sum += tested(runner, &mut command)?;
    }
    for (scenario, component) in guests::scenarios()? {
        let mut play = Command::new(&althing);
        untested(play.args(["actor", "test"]).arg(scenario).arg(component))?;
        sum.passed += 1;
    }
    Ok(sum)
}

/// The SDK for Rust is a crate of the workspace. The step `guests` has installed the tools of the
/// others.
fn sdk_tests() -> Result<Tested> {
    let sdk = root().join("sdk");
    let mut python = Command::new("python3");
    python.args(["-m", "unittest"]).env("PYTHONDONTWRITEBYTECODE", "1");
    let mut sum = tested(Runner::Python, python.current_dir(sdk.join("python")))?;
    let mut node = Command::new("node");
    // By their names, because versions of Node.js differ in the files that they take for tests.
    node.arg("--test");
    let tests = sdk.join("js/tests");
    for entry in fs::read_dir(&tests).map_err(|error| format!("{}: {error}", tests.display()))? {
        node.arg(entry.map_err(|error| format!("{}: {error}", tests.display()))?.path());
    }
    sum += tested(Runner::Node, node.current_dir(sdk.join("js")))?;
    Ok(sum)
}

/// Types and lints of the page, then its tests in a browser, against real nodes.
fn page() -> Result<Tested> {
    let althing = debug_althing()?;
    untested(&mut browser::script("check", &althing))?;
    tested(Runner::Node, &mut browser::script("test", &althing))
}

fn deny() -> Result<Tested> {
    if !has("deny") {
        eprintln!("skipped: there is no cargo-deny here");
        return Ok(Tested::default());
    }
    untested(cargo().args(["deny", "--locked", "check"]))
}

/// Patch releases of the engine mend what guests could use against a node. That one is missing fails no
/// run: it may have come out today.
fn patches() -> Result<Tested> {
    let asked = cargo().args(["update", "--dry-run", "--package", "wasmtime"]).output();
    let said = asked.map(|asked| String::from_utf8_lossy(&asked.stderr).into_owned());
    match said.unwrap_or_default().lines().find(|line| line.contains("Updating wasmtime v")) {
        Some(line) => eprintln!("WARNING: {}; run `cargo update`, then test again", line.trim()),
        None => eprintln!("no newer one is known"),
    }
    Ok(Tested::default())
}

/// Runs every line of the bench once, as small as can be. The step shows that the bench measures, and
/// judges no figure.
fn bench() -> Result<Tested> {
    build_for_tests()?;
    model::provide()?;
    let mut bench = Command::new(target_dir().join("debug/althing-bench"));
    untested(bench.arg("--guests").arg(guests::out()).args(["--scale", "0.002"]))
}

/// The tree of the machine's dependencies holds nothing impure. `crates/machine/clippy.toml` does
/// the same for the standard library. Dependencies of tests, like chrono, do not count.
fn purity() -> Result<Tested> {
    let tree = |args: &[&str]| {
        let mut cargo = cargo();
        cargo.args(["tree", "--locked", "--package", "althing-machine", "--edges", "normal"]);
        output(cargo.args(args))
    };
    let packages = tree(&["--prefix", "none", "--format", "{p}"])?;
    let names = || packages.lines().filter_map(|line| line.split(' ').next());
    if !names().any(|name| name == "althing-state") {
        return Err("cargo tree shows no dependencies of the machine".into());
    }
    for (name, why) in IMPURE {
        if names().any(|found| found == *name) {
            let path = tree(&["--invert", name])?;
            return Err(format!("the machine depends on {name} ({why}), by this way:\n{path}"));
        }
    }
    Ok(Tested { passed: 1, failed: 0 })
}

fn has(subcommand: &str) -> bool {
    works(cargo().args([subcommand, "--version"]))
}

fn untested(command: &mut Command) -> Result<Tested> {
    command::run(command).map(|()| Tested::default())
}

/// Runs a test runner, shows its output, and takes the counts out of it.
fn tested(runner: Runner, command: &mut Command) -> Result<Tested> {
    let mut child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .map_err(|error| command::unstarted(command, &error))?;
    let (out, err) = (child.stdout.take(), child.stderr.take());
    let reader = thread::spawn(move || relay(runner, err, |line| eprintln!("{line}")));
    let mut sum = relay(runner, out, |line| println!("{line}"));
    sum += reader.join().unwrap_or_default();
    let status = child.wait().map_err(|error| command::unstarted(command, &error))?;
    if status.success() {
        return Ok(sum);
    }
    eprintln!("{}: {status}", command::line(command));
    Ok(Tested { failed: sum.failed.max(1), ..sum })
}

fn relay(runner: Runner, from: Option<impl Read>, show: impl Fn(&str)) -> Tested {
    let mut sum = Tested::default();
    for line in from.into_iter().flat_map(|from| BufReader::new(from).split(b'\n')).flatten() {
        let line = String::from_utf8_lossy(&line);
        show(&line);
        sum += runner.counts(&line).unwrap_or_default();
    }
    sum
}
