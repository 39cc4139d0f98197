//! A guest builds from the packed crate alone, and runs on a node.

use crate::{
    common::{User, until},
    root,
};
use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    process::Command,
};

fn run(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Packs the SDK as for a registry, and unpacks it into `sdk`.
fn unpack_sdk(user: &User, sdk: &Path) {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["package", "--no-verify", "--allow-dirty", "--exclude-lockfile", "--offline"]);
    run(cargo.arg("--target-dir").arg(user.path("")).current_dir(root().join("sdk/rust")));
    let packed = user.path(concat!("package/althing-sdk-", env!("CARGO_PKG_VERSION"), ".crate"));
    fs::create_dir_all(sdk).unwrap();
    // With the fixed times of the archive, cargo would take changed files for unchanged ones.
    run(Command::new("tar").arg("-xmzf").arg(packed).arg("--strip-components=1").current_dir(sdk));
    for file in ["README.md", "LICENSE-MIT", "LICENSE-APACHE", "wit/extension/world.wit"] {
        assert!(sdk.join(file).symlink_metadata().unwrap().is_file(), "{file}");
    }
}

/// A project of the template, with the sources of the tourist, and only the packed crate in `vendor`.
///
/// Inside the checkout, it gets the compiler flags of the guests. So it can share their compiled dependencies.
fn project(user: &User) -> PathBuf {
    let dir = root().join("target/tmp/tourist");
    if dir.exists() {
        fs::remove_dir_all(&dir).unwrap();
    }
    user.json(&["new", "extension", "tourist", "--dir", dir.to_str().unwrap()]);
    fs::remove_dir_all(dir.join("vendor")).unwrap();
    unpack_sdk(user, &dir.join("vendor/sdk/rust"));
    fs::write(dir.join("althing.toml"), include_str!("tourist/althing.toml")).unwrap();
    fs::write(dir.join("src/lib.rs"), include_str!("tourist/lib.rs")).unwrap();
    fs::write(dir.join("src/tour.rs"), include_str!("tourist/tour.rs")).unwrap();
    fs::copy(root().join("extensions/Cargo.lock"), dir.join("Cargo.lock")).unwrap();
    let shared = root().join("target/guests/cargo");
    fs::create_dir_all(&shared).unwrap();
    fs::create_dir(dir.join("build")).unwrap();
    symlink(shared, dir.join("build/cargo")).unwrap();
    dir
}

#[test]
fn a_guest_of_the_packed_crate_runs_on_a_node() {
    let user = User::new();
    let built = user.json(&["build", project(&user).to_str().unwrap()]);
    let _node = user.up();
    user.json(&["extension", "install", built["component"].as_str().unwrap(), "--grant", "all"]);
    let logged = |words: &str| {
        until(words, || {
            let logs = user.says(&["extension", "logs", "tourist"]);
            assert!(logs.contains(words) || !logs.contains("panicked"), "{logs}");
            logs.contains(words).then_some(())
        });
    };
    for order in ["/orders/tour", "/orders/ocr", "/orders/flood"] {
        user.json(&["kv", "put", order, "now"]);
        logged(&format!("done: Written {order}"));
    }
    user.json(&["extension", "disable", "tourist"]);
    logged("cleaned up after 3 orders");
    user.json(&["extension", "enable", "tourist"]);
    user.json(&["kv", "put", "/orders/panic", "now"]);
    logged("as ordered");
}
