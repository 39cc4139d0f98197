//! Tests the places that can hold a data directory.

use crate::{
    capsules::{HttpClients as _, alone},
    disks::{MIB, SmallDisk},
    preload,
};
use althing_harness::{Machine, Ran, User, launched};
use std::{
    fs,
    os::unix::{fs::symlink, process::ExitStatusExt as _},
    path::Path,
    process::Command,
};

/// Kills the process before or after a rename. `KILL_AT` counts these moments.
const KILLER: &str = r#"
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
static void step(void) {
    static int steps;
    if (++steps == atoi(getenv("KILL_AT"))) raise(SIGKILL);
}
int rename(const char *from, const char *to) {
    step();
    int result = renameat(AT_FDCWD, from, AT_FDCWD, to);
    if (result == 0) step();
    return result;
}
"#;

/// Like a dataset that forbids `chmod`.
const NAS: &str = r#"
#include <errno.h>
int chmod(const char *path, unsigned mode) { errno = EPERM; return -1; }
"#;

/// A machine whose data directory is a link to the top of a new disk.
struct OnDisk {
    machine: Machine,
    _disk: SmallDisk,
    _mount_point: Machine,
}

impl OnDisk {
    fn new() -> Self {
        let machine = Machine::new(&[]);
        let mount_point = Machine::new(&[]);
        let disk = SmallDisk::of(&mount_point, 8192 * MIB);
        fs::create_dir(mount_point.user.path("lost+found")).unwrap();
        symlink(mount_point.user.path(""), machine.data()).unwrap();
        Self { machine, _disk: disk, _mount_point: mount_point }
    }
}

fn names(dir: &Path) -> Vec<String> {
    let entries = fs::read_dir(dir).unwrap();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

/// Stores a file on `machine`, and returns the path of a backup with it.
fn back_up(machine: &Machine) -> String {
    let backup = machine.user.path("one.backup").display().to_string();
    machine.http().put("/photo", b"picture").ok();
    machine.user.says(&["backup", &backup, "--unencrypted"]);
    backup
}

#[track_caller]
fn succeeds(command: &mut Command) {
    let ran = Ran::from(command.output().unwrap());
    assert_eq!(ran.code, 0, "{}\n{}", ran.out, ran.err);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_are_created_and_replaced_at_the_top_of_a_disk() {
    let first = &mut OnDisk::new().machine;
    first.start().await;
    let backup = back_up(first);

    let second = &mut OnDisk::new().machine;
    let invitation = first.user.json(&["invite", "--role", "learner"]);
    let token = invitation["token"].as_str().unwrap();
    second.user.says(&["join", token, "--listen", "127.0.0.1:0", "--exit"]);
    second.user.says(&["repair", "--yes"]);

    let third = &mut OnDisk::new().machine;
    third.set("worker.slots=1");
    assert!(third.refuses(&["join", token]).await.contains("joined with it"));
    assert_eq!(names(&third.data()), ["lost+found"]);

    first.terminate();
    second.user.says(&["recover", "--alone", "--yes"]);
    for _ in 0..2 {
        third.user.says(&["restore", &backup, "--yes"]);
    }
    third.start().await;
    assert!(third.http().get("/photo").ok() == b"picture");
    assert!(third.data().is_symlink() && third.data().join("lost+found").exists());
}

#[test]
fn a_dangling_link_and_a_folder_with_other_files_are_refused() {
    let user = User::new();
    symlink(user.path("disk"), user.path("data")).unwrap();
    assert!(user.fails(&["init"]).2.contains("link to a missing folder"));
    fs::create_dir_all(user.path("disk/films")).unwrap();
    for command in ["init", "up"] {
        assert!(user.fails(&[command]).2.contains("new or empty folder"));
    }
    assert_eq!(names(&user.path("disk")), ["films"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_that_is_killed_at_any_rename_can_be_repeated() {
    let mut old = alone(&[]).await;
    let backup = back_up(&old);
    old.terminate();
    let killer = preload::library(&old.user.path(""), KILLER, "_GNU_SOURCE");
    let mut was_half_moved = false;
    for step in 1_u32.. {
        let mut new = Machine::new(&[]);
        let mut restore = new.user.command(&["restore", &backup]);
        restore.env("LD_PRELOAD", &killer).env("KILL_AT", step.to_string());
        if restore.output().unwrap().status.signal().is_none() {
            break;
        }
        if !new.data().join("realm").exists() {
            was_half_moved |= new.data().join("node.key").exists();
            assert!(new.user.fails(&["up", "--existing"]).2.contains("creates none"));
            new.user.says(&["restore", &backup]);
        }
        new.start().await;
        assert!(new.http().get("/photo").ok() == b"picture", "step {step}");
    }
    assert!(was_half_moved);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_over_a_realm_that_is_killed_at_any_rename_leaves_one_of_the_two() {
    let mut node = alone(&[]).await;
    let backup = back_up(&node);
    let killer = preload::library(&node.user.path(""), KILLER, "_GNU_SOURCE");
    let mut was_between = false;
    for step in 1_u32.. {
        node.terminate();
        let mut restore = node.user.command(&["restore", &backup, "--yes"]);
        restore.env("LD_PRELOAD", &killer).env("KILL_AT", step.to_string());
        let was_killed = restore.output().unwrap().status.signal().is_some();
        was_between |= !node.data().join("realm").exists();
        node.start().await;
        assert!(node.http().get("/photo").ok() == b"picture", "step {step}");
        if !was_killed {
            break;
        }
    }
    assert!(was_between);
}

#[test]
fn a_dataset_that_forbids_chmod_is_named() {
    let user = User::new();
    fs::create_dir(user.path("data")).unwrap();
    let nas = preload::library(&user.path(""), NAS, "_GNU_SOURCE");
    let ran = Ran::from(user.command(&["init"]).env("LD_PRELOAD", nas).output().unwrap());
    assert!(ran.err.contains("ACL mode") && !ran.err.contains("chown"), "{ran:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_is_read_without_a_temporary_directory() {
    let old = alone(&[]).await;
    let backup = back_up(&old);
    let user = User::new();
    let out = user.path("out");
    for flags in [&["--dry-run"][..], &["--path", "/photo", "--to", out.to_str().unwrap()]] {
        succeeds(
            user.command(&["restore", &backup]).args(flags).env("TMPDIR", user.path("missing")),
        );
    }
    assert_eq!(fs::read(out.join("photo")).unwrap(), b"picture");
    assert_eq!(names(&user.path("")), ["out"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn compiled_images_are_reused_on_a_noexec_disk() {
    let machine = &mut OnDisk::new().machine;
    succeeds(Command::new("mount").args(["-o", "remount,noexec"]).arg(machine.data()));
    machine.user.cache = None;
    machine.start().await;
    machine.user.deploy("counter");
    machine.terminate();
    assert!(!machine.files("realm/cache").is_empty());
    machine.start().await;
    machine.user.says(&["call", "counter", "increment"]);
    assert!(!fs::read_to_string(machine.log_path()).unwrap().contains("corrupt"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn doctor_gives_the_command_that_repairs_permissions() {
    let mut machine = alone(&[]).await;
    machine.terminate();
    succeeds(Command::new("chmod").args(["-R", "g+rwX"]).arg(machine.data()));
    let said = machine.user.run(&["doctor", "--json"]).out;
    let diagnosis: serde_json::Value = serde_json::from_str(&said).unwrap();
    assert!(!said.contains("remove this member"), "{said}");
    succeeds(
        Command::new("sh").args(["-c", diagnosis["findings"][0]["command"].as_str().unwrap()]),
    );
    machine.start().await;
}

#[test]
fn ordinary_users_and_the_debian_service_get_working_folders_and_advice() {
    let script = include_str!("folders.sh");
    let isolated =
        ["unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc", "bash", "-c", script];
    let user = User::new();
    succeeds(&mut launched(&isolated.map(String::from), user.command(&[])));
}
