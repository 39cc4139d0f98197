//! Builds the dashboard and embeds it in the node.
//!
//! The sources are in `dashboard/`. `cargo install` does not run `xtask`, so this script does the build, in a copy to
//! leave the source tree untouched. If Node.js, npm or the network is unavailable, it embeds a fallback page that
//! explains what is missing. The rest of the binary is unaffected.

use std::{
    env,
    error::Error,
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

/// Parts of `dashboard/` that are not build inputs. They may be large, and change often.
const NOT_SOURCES: [&str; 5] = ["node_modules", "dist", "tests", "test", "test-results"];
/// Writes a gzipped copy next to each file given as an argument.
const GZIP: &str = "const f = require('node:fs'), z = require('node:zlib'); \
    for (const p of process.argv.slice(1)) \
    f.writeFileSync(p + '.gz', z.gzipSync(f.readFileSync(p), { level: 9 }))";

type Result<T, E = Box<dyn Error>> = std::result::Result<T, E>;

/// Why the dashboard could not be built.
struct Missing {
    reason: String,
    /// Paths that change once the missing prerequisite is installed. Cargo reruns this script when they change, and on
    /// every build while any of them does not exist.
    watch: Vec<PathBuf>,
}

impl Missing {
    /// A transient failure: the next build may succeed without any change that cargo could watch.
    fn now(reason: String, out: &Path) -> Self {
        Self { reason, watch: vec![out.join("never-there")] }
    }
}

fn main() -> Result<()> {
    let manifest = PathBuf::from(env::var("CARGO_MANIFEST_DIR")?);
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let site = out.join("site");
    for path in ["build.rs", "plain"] {
        println!("cargo:rerun-if-changed={path}");
    }
    remove(&site)?;
    let missing = build(&manifest.join("../../dashboard"), &out, &site)?;
    if let Some(Missing { reason, watch }) = &missing {
        println!("cargo:warning=the node serves a plain page only: {reason}");
        for path in watch {
            println!("cargo:rerun-if-changed={}", path.display());
        }
        remove(&site)?;
        copy(&manifest.join("plain"), &site)?;
        let index = site.join("index.html");
        let text = fs::read_to_string(&index)?.replace("{{reason}}", &escaped(reason));
        fs::write(index, text)?;
    }
    fs::write(out.join("site.rs"), table(&site, missing.is_none())?)?;
    Ok(())
}

/// Builds the dashboard into `site`, or returns the reason why it cannot be built.
fn build(sources: &Path, out: &Path, site: &Path) -> Result<Option<Missing>> {
    let package = sources.join("package.json");
    if !package.exists() {
        let reason = "this checkout has no directory `dashboard`".to_owned();
        return Ok(Some(Missing { reason, watch: vec![package] }));
    }
    for entry in entries(sources)? {
        println!("cargo:rerun-if-changed={}", entry.display());
    }
    if let Err(reason) = check_tools() {
        println!("cargo:rerun-if-env-changed=PATH");
        let path = env::var_os("PATH").unwrap_or_default();
        let watch = env::split_paths(&path).filter(|dir| dir.is_dir()).collect();
        return Ok(Some(Missing { reason, watch }));
    }
    let work = out.join("dashboard");
    refresh(sources, &work)?;
    let built = install(&work)?.and_then(|()| {
        run(npm(&work).args(["run", "build", "--", "--outDir"]).arg(site))
            .map_err(|said| format!("building the page failed: {said}"))
    });
    let built = built.and_then(|()| match site.join("index.html").is_file() {
        true => Ok(()),
        false => Err("building the page made no index.html".to_owned()),
    });
    Ok(built.err().map(|reason| Missing::now(reason, out)))
}

/// Checks that Node.js and npm are installed and recent enough.
fn check_tools() -> Result<(), String> {
    const OLDEST_MAJOR: u32 = 26;
    let remedy = format!("install version {OLDEST_MAJOR} or newer");
    let version = Command::new("node").arg("--version").output();
    let version = version.map_err(|_| format!("Node.js is missing; {remedy}"))?;
    let version = String::from_utf8_lossy(&version.stdout).trim().to_owned();
    let major = version.trim_start_matches('v').split('.').next();
    if major.and_then(|major| major.parse::<u32>().ok()).is_none_or(|major| major < OLDEST_MAJOR) {
        return Err(format!("Node.js is {version}; {remedy}"));
    }
    match Command::new("npm").arg("--version").output() {
        Ok(said) if said.status.success() => Ok(()),
        _ => Err("npm is missing; install it beside Node.js".into()),
    }
}

/// Installs the npm build dependencies, unless they are unchanged since the last build.
fn install(work: &Path) -> Result<Result<(), String>> {
    let wanted = [fs::read(work.join("package.json"))?, fs::read(work.join("package-lock.json"))?];
    let wanted = wanted.concat();
    let mark = work.join("node_modules/.installed");
    if fs::read(&mark).is_ok_and(|there| there == wanted) {
        return Ok(Ok(()));
    }
    // Package install scripts are unreviewed code, and the build needs none.
    let mut fetch = npm(work);
    fetch.args(["ci", "--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund"]);
    fetch.args(["--prefer-offline", "--fetch-retries=1", "--fetch-timeout=60000"]);
    let fetched =
        run(&mut fetch).map_err(|said| format!("npm cannot fetch the page's build tools: {said}"));
    if fetched.is_ok() {
        fs::write(mark, wanted)?;
    }
    Ok(fetched)
}

fn npm(work: &Path) -> Command {
    let mut npm = Command::new("npm");
    npm.current_dir(work).env("npm_config_update_notifier", "false").env_remove("NODE_ENV");
    npm
}

/// Runs a command. If it fails, returns the most informative lines of its output.
fn run(command: &mut Command) -> Result<(), String> {
    let output = command.output().map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(());
    }
    let said = [output.stderr, output.stdout].concat();
    let said = String::from_utf8_lossy(&said);
    let lines: Vec<_> = said.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let telling = lines.iter().position(|line| line.to_lowercase().contains("error"));
    let telling = lines.into_iter().skip(telling.unwrap_or(0)).take(2);
    Err(telling.collect::<Vec<_>>().join(" "))
}

/// Generates a Rust table of the embedded files: path, bytes, gzipped bytes, and whether the name is content-hashed.
fn table(site: &Path, is_built: bool) -> Result<String> {
    let mut files = Vec::new();
    collect(site, &mut files)?;
    files.sort();
    // Compression needs Node.js. The fallback page is small enough to do without it.
    let compressed = is_built && run(Command::new("node").args(["-e", GZIP]).args(&files)).is_ok();
    let mut rows = String::from("&[\n");
    for file in &files {
        let name = file.strip_prefix(site)?.to_str().ok_or("a dashboard file name is not UTF-8")?;
        let path = if name == "index.html" { "/".to_owned() } else { format!("/{name}") };
        let gzip = match compressed {
            true => format!("Some(include_bytes!({:?}))", format!("site/{name}.gz")),
            false => "None".to_owned(),
        };
        let bytes = format!("site/{name}");
        let is_hashed = is_built && name.starts_with("assets/");
        writeln!(
            rows,
            "    File {{ path: {path:?}, bytes: include_bytes!({bytes:?}), gzip: {gzip}, \
             is_hashed: {is_hashed} }},"
        )?;
    }
    Ok(rows + "]\n")
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// Lists the source files and directories in `dir`, non-recursively.
fn entries(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let all = fs::read_dir(dir)?.map(|entry| entry.map(|entry| entry.path()));
    let is_source = |path: &PathBuf| {
        let name = path.file_name().and_then(|name| name.to_str());
        name.is_some_and(|name| !NOT_SOURCES.contains(&name))
    };
    Ok(all.collect::<io::Result<Vec<_>>>()?.into_iter().filter(is_source).collect())
}

/// Copies the sources to `work`, keeping any packages already installed there.
fn refresh(sources: &Path, work: &Path) -> io::Result<()> {
    fs::create_dir_all(work)?;
    for old in entries(work)? {
        remove(&old)?;
    }
    for entry in entries(sources)? {
        if let Some(name) = entry.file_name() {
            copy(&entry, &work.join(name))?;
        }
    }
    Ok(())
}

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if !from.is_dir() {
        return fs::copy(from, to).map(drop);
    }
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        copy(&entry.path(), &to.join(entry.file_name()))?;
    }
    Ok(())
}

fn collect(dir: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            collect(&path, files)?;
        } else {
            files.push(path);
        }
    }
    Ok(())
}

fn remove(path: &Path) -> io::Result<()> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    removed.or_else(|error| match error.kind() {
        io::ErrorKind::NotFound => Ok(()),
        _ => Err(error),
    })
}
