//! The manual, followed literally: the commands of README and of each page under `docs/` run in order, each
//! page in a realm of its own.
//!
//! A page is a shell script, and its comments count. A command ends with the exit code that its comment
//! names, and its output contains what stands behind `# prints`. With `# soon prints`, the command is repeated
//! until then. A command gets the words behind `# answer` as lines on stdin. `# press Ctrl-C` ends the command
//! that was started last. `manual.sh` comes first.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, dead_code)]

mod common;

use common::User;
use std::{
    collections::BTreeMap,
    env, fs,
    net::TcpListener,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

macro_rules! pages {
    ($($test:ident: $page:literal,)*) => {
        const PAGES: &[&str] = &[$($page),*];
        $(
            #[test]
            fn $test() {
                follow($page);
            }
        )*
    };
}

pages! {
    readme: "README.md",
    access: "docs/access.md",
    actors: "docs/actors.md",
    ai: "docs/ai.md",
    alarms: "docs/alarms.md",
    api: "docs/api.md",
    audit: "docs/audit.md",
    node_logs: "docs/node-logs.md",
    backup: "docs/backup.md",
    backup_schedule: "docs/backup-schedule.md",
    capsules: "docs/capsules.md",
    cluster: "docs/cluster.md",
    board_commands: "docs/commands.md",
    configuration: "docs/configuration.md",
    contract_files: "docs/contract-files.md",
    credentials: "docs/credentials.md",
    doctor: "docs/doctor.md",
    entries: "docs/entries.md",
    events: "docs/events.md",
    extension_languages: "docs/extension-languages.md",
    extensions: "docs/extensions.md",
    http: "docs/http.md",
    import: "docs/import.md",
    ingest: "docs/ingest.md",
    install: "docs/install.md",
    jobs: "docs/jobs.md",
    keys_and_values: "docs/keys-and-values.md",
    leases: "docs/leases.md",
    log: "docs/log.md",
    mail: "docs/mail.md",
    mcp: "docs/mcp.md",
    mail_parse: "docs/mail-parse.md",
    mqtt: "docs/mqtt.md",
    observer: "docs/observer.md",
    ocr: "docs/ocr.md",
    outbox: "docs/outbox.md",
    page: "docs/page.md",
    photos_and_vault: "docs/photos-and-vault.md",
    placement: "docs/placement.md",
    policies: "docs/policies.md",
    programs: "docs/programs.md",
    prometheus: "docs/prometheus.md",
    readings: "docs/readings.md",
    receipts: "docs/receipts.md",
    recovery_key: "docs/recovery-key.md",
    recover: "docs/recover.md",
    remote: "docs/remote.md",
    repair: "docs/repair.md",
    s3: "docs/s3.md",
    schedules: "docs/schedules.md",
    search: "docs/search.md",
    snapshots: "docs/snapshots.md",
    spokes: "docs/spokes.md",
    storage: "docs/storage.md",
    tasks: "docs/tasks.md",
    transforms: "docs/transforms.md",
    workers: "docs/workers.md",
    upgrade: "docs/upgrade.md",
    writing_extensions: "docs/writing-extensions.md",
    writing_plugins: "docs/writing-plugins.md",
    writing_programs: "docs/writing-programs.md",
    zfs: "docs/zfs.md",
}

#[test]
fn no_page_with_commands_is_left_out() {
    for entry in fs::read_dir(root().join("docs")).unwrap() {
        let name = format!("docs/{}", entry.unwrap().file_name().into_string().unwrap());
        if name.ends_with(".md") && !commands(&read(&name)).is_empty() {
            assert!(PAGES.contains(&name.as_str()), "{name}: add it to `pages!`");
        }
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

fn read(page: &str) -> String {
    fs::read_to_string(root().join(page)).unwrap()
}

/// Runs the commands of a page in a directory that looks like a checkout, as far as pages look at it.
fn follow(page: &str) {
    let user = User::new();
    fs::create_dir(user.path("target")).unwrap();
    for built in ["extensions", "guests", "models", "plugins", "tasks", "transforms"] {
        symlink(root().join("target").join(built), user.path("target").join(built)).unwrap();
    }
    symlink(root().join("plugins"), user.path("target/plugin-sources")).unwrap();
    symlink(root().join("docs"), user.path("docs")).unwrap();
    fs::copy(root().join("docs/house.png"), user.path("photo.jpg")).unwrap();
    let commands = commands(&read(page)).join("\n");
    let script = with_free_ports(&format!("{}\n{commands}\n", include_str!("manual.sh")));
    user.write("page.sh", &script);
    let ran = shell(&user).arg("page.sh").output().unwrap();
    let (out, err) = (String::from_utf8_lossy(&ran.stdout), String::from_utf8_lossy(&ran.stderr));
    assert!(ran.status.success(), "{page}: {}\n{out}\n{err}", ran.status);
}

/// A shell with the environment of `user`, that finds the `althing` under test.
fn shell(user: &User) -> Command {
    let mut shell = Command::new("sh");
    for (name, value) in user.command(&[]).get_envs() {
        match value {
            Some(value) => shell.env(name, value),
            None => shell.env_remove(name),
        };
    }
    let own = Path::new(env!("CARGO_BIN_EXE_althing")).parent().unwrap().to_owned();
    let others = env::var_os("PATH").unwrap();
    let path = env::join_paths([own].into_iter().chain(env::split_paths(&others))).unwrap();
    // The SDK's dependencies are most of a first build in Rust, and are the same for all new projects.
    shell.env("CARGO_BUILD_BUILD_DIR", root().join("target/guests/authors"));
    shell.env("PATH", path).current_dir(user.path(""));
    shell
}

/// The lines of all shell blocks of a page, without those that build or install.
fn commands(page: &str) -> Vec<String> {
    let blocks = page.split("\n```sh\n").skip(1).filter_map(|rest| rest.split("\n```").next());
    let lines = blocks.flat_map(str::lines);
    let ours = lines.filter(|line| !line.starts_with("cargo ") && !line.starts_with("apt-get "));
    ours.map(command).collect()
}

/// A line as the script has it: with what its comment promises.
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

/// Puts a free port in the place of each port that the script names: pages run side by side.
fn with_free_ports(script: &str) -> String {
    // All are held until the last one is found, so that no two are the same.
    let mut held = BTreeMap::new();
    ["127.0.0.1:", "0.0.0.0:"].into_iter().fold(script.to_owned(), |script, host| {
        let mut parts = script.split(host);
        let mut text = parts.next().unwrap().to_owned();
        for part in parts {
            let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
            let port = part[..part.len() - rest.len()].to_owned();
            let free =
                held.entry(port).or_insert_with(|| TcpListener::bind("127.0.0.1:0").unwrap());
            text += &format!("{host}{}{rest}", free.local_addr().unwrap().port());
        }
        text
    })
}
