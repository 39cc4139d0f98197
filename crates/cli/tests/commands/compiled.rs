//! Tests the compiler's process priority and the shared `ALTHING_CACHE`.

use althing_harness::{User, until};
use rustix::process::{Pid, getpriority_process};
use std::{fs, os::unix::fs::DirEntryExt as _, path::Path};

#[test]
fn second_node_copies_the_compiled_guest_from_the_shared_cache() {
    let shared = tempfile::tempdir().unwrap();
    let images = |folder: &Path| {
        let files = fs::read_dir(folder).unwrap().map(|file| file.unwrap());
        let images = files.filter(|file| file.path().extension().is_some_and(|it| it == "image"));
        // Compare inodes, since recompiling would replace the file.
        Vec::from_iter(images.map(|file| file.ino()))
    };
    let deploy = || {
        let mut user = User::new();
        user.cache = Some(shared.path().to_owned());
        let _node = user.up();
        user.deploy("counter");
        assert_eq!(user.says(&["call", "counter", "increment"]), "1");
        assert_eq!(images(&user.path("data/realm/cache")).len(), 1);
        images(&shared.path().join("compiled"))
    };
    let first = deploy();
    assert_eq!(first.len(), 1);
    assert_eq!(deploy(), first);
}

#[test]
fn compiler_priority_is_low_by_default_and_configurable() {
    let mut user = User::new();
    user.yields = true;
    for (flags, niceness) in [(&[][..], 10), (&["--set", "node.background_niceness=12"], 12)] {
        let (node, _) = user.up_with(flags);
        let is_compiler = |thread: &fs::DirEntry| {
            fs::read(thread.path().join("comm")).is_ok_and(|name| name == b"althing-compile\n")
        };
        until(&format!("a compiler with the nice value {niceness}"), || {
            let threads = fs::read_dir(format!("/proc/{}/task", node.id())).unwrap();
            let compiler = threads.flatten().find(is_compiler)?;
            let id = Pid::from_raw(compiler.file_name().to_str()?.parse().ok()?);
            (getpriority_process(id) == Ok(niceness)).then_some(())
        });
    }
}
