//! Runs the commands of one page of the manual in order, in a realm of its own.
//!
//! A page runs as a shell script whose comments are directives. A command must exit with the code named in its comment,
//! and its output must contain the text after `# prints`. With `# soon prints`, it is retried until it does. The words
//! after `# answer` are passed as lines on stdin. `# press Ctrl-C` stops the most recently started command. `page.sh`
//! runs first.

use crate::{User, installed_programs, present_binary, user::claim_rust_builds, wasi_tools};
use althing_testing::checkout;
use std::{
    collections::BTreeMap,
    env,
    fs::{self, File},
    net::TcpListener,
    os::unix::fs::symlink,
    path::Path,
    process::Command,
};

pub fn read(page: &str) -> String {
    fs::read_to_string(checkout().join(page)).unwrap()
}

/// The Markdown files under a folder of the checkout, excluding build output and third-party packages.
pub fn pages_in(folder: &str) -> Vec<String> {
    let mut pages = Vec::new();
    for entry in fs::read_dir(checkout().join(folder)).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        let path = Path::new(folder).join(&name).to_str().unwrap().to_owned();
        if name.starts_with('.') || ["data", "node_modules", "target"].contains(&name.as_str()) {
            continue;
        } else if entry.file_type().unwrap().is_dir() {
            pages.extend(pages_in(&path));
        } else if name.ends_with(".md") {
            pages.push(path);
        }
    }
    pages
}

/// Runs a page's commands in a directory that mimics the parts of a checkout that pages use.
pub fn follow(page: &str) {
    follow_as(&User::new(), page);
}

/// As [`follow`], for a `user` whose node the test has prepared.
pub fn follow_as(user: &User, page: &str) {
    fs::create_dir(user.path("target")).unwrap();
    for built in ["extensions", "guests", "models", "plugins", "tasks", "transforms"] {
        symlink(checkout().join("target").join(built), user.path("target").join(built)).unwrap();
    }
    symlink(checkout().join("packages/plugins"), user.path("target/plugin-sources")).unwrap();
    symlink(wasi_tools().join("bin"), user.path("bin")).unwrap();
    symlink(checkout().join("docs"), user.path("docs")).unwrap();
    fs::copy(checkout().join("docs/pictures/house.png"), user.path("photo.jpg")).unwrap();
    let commands = commands(&read(page)).join("\n");
    let mut ports = BTreeMap::new();
    let script = with_free_ports(&format!("{}\n{commands}\n", include_str!("page.sh")), &mut ports);
    user.write("page.sh", &script);
    let mut shell = shell(user);
    // Share the build directory: the SDK's dependencies dominate a first Rust build and are the same for all new
    // projects.
    if builds_rust(&commands) {
        shell.env("CARGO_BUILD_BUILD_DIR", claim_rust_builds());
    }
    let ran = shell.arg("page.sh").output().unwrap();
    let out = String::from_utf8_lossy(&ran.stdout);
    let err = String::from_utf8_lossy(&ran.stderr);
    assert!(ran.status.success(), "{page}: {}\n{out}\n{err}", ran.status);
}

fn builds_rust(commands: &str) -> bool {
    let mut code = commands.lines().filter_map(|line| line.split('#').next());
    commands.contains("althing build")
        && !code.any(|line| line.contains("--lang js") || line.contains("--lang python"))
}

/// Builds a shell command with the environment of `user` and the `althing` under test on its `PATH`.
fn shell(user: &User) -> Command {
    let mut shell = Command::new("sh");
    for (name, value) in user.command(&[]).get_envs() {
        match value {
            Some(value) => shell.env(name, value),
            None => shell.env_remove(name),
        };
    }
    let own = present_binary().parent().unwrap().to_owned();
    let others = env::var_os("PATH").unwrap();
    let ours = [own, installed_programs()];
    let path = env::join_paths(ours.into_iter().chain(env::split_paths(&others))).unwrap();
    shell.env("GOCACHE", wasi_tools().join("go-cache"));
    shell.env("PATH", path).current_dir(user.path(""));
    shell
}

/// Extracts the commands from a page's shell blocks, skipping build and install commands.
pub fn commands(page: &str) -> Vec<String> {
    let blocks = page.split("\n```sh\n").skip(1).filter_map(|rest| rest.split("\n```").next());
    let lines = blocks.flat_map(str::lines);
    let ours = lines.filter(|line| !line.starts_with("cargo ") && !line.starts_with("apt-get "));
    ours.map(command).collect()
}

/// Converts a line to script form, adding the checks from its comment.
fn command(line: &str) -> String {
    if line.starts_with("# press Ctrl-C") {
        return "press_ctrl_c".to_owned();
    }
    if let Some((_, text)) = line.split_once("# prints ") {
        return format!("out=$({line}\n); has \"$out\" '{text}'");
    }
    if let Some((_, text)) = line.split_once("# soon prints ") {
        return format!("attempt() {{ {line}\n}}; soon '{text}'");
    }
    if let Some((_, words)) = line.split_once("# answer ") {
        return format!("answers='{}'; {line}\nanswers=", words.replace(", then", ""));
    }
    if let Some((_, rest)) = line.split_once("exit code ") {
        let code: String = rest.chars().take_while(char::is_ascii_digit).collect();
        return format!("code=0; {{ {line}\n}} || code=$?; [ $code = {code} ]");
    }
    line.to_owned()
}

/// Replaces each port in the script with a free one, because pages run in parallel.
fn with_free_ports(script: &str, held: &mut BTreeMap<String, (u16, File)>) -> String {
    ["127.0.0.1:", "0.0.0.0:"].into_iter().fold(script.to_owned(), |script, host| {
        let mut parts = script.split(host);
        let mut text = parts.next().unwrap().to_owned();
        for part in parts {
            let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
            let port = part[..part.len() - rest.len()].to_owned();
            let (free, _) = held.entry(port).or_insert_with(reserve_port);
            text += &format!("{host}{free}{rest}");
        }
        text
    })
}

/// Reserves a free port with a lock file. Stays below the ephemeral range (32,768 and up), where the kernel could
/// assign the port to another test first.
fn reserve_port() -> (u16, File) {
    let locks = checkout().join("target/tmp/ports");
    fs::create_dir_all(&locks).unwrap();
    let reserve = |port: u16| {
        let lock = File::create(locks.join(port.to_string())).unwrap();
        (lock.try_lock().is_ok() && TcpListener::bind(("0.0.0.0", port)).is_ok())
            .then_some((port, lock))
    };
    // Pages start searching at different ports, so a port is not reused right after its last connection.
    let first = 20_000 + (std::process::id() % 10_000) as u16;
    (first..32_768).find_map(reserve).unwrap()
}
