//! Mounts the drive with davfs2, and with gvfs as GNOME Files does.

use super::clients::{Laptop, succeeds};
use std::{fs, os::unix::fs::PermissionsExt};

/// davfs2 locks each new file, and uploads it only when the copy has paused.
#[test]
fn davfs2_copies_a_folder_of_many_files() {
    const FILES: usize = 400;
    // Its daemon gives up root, and so needs a cache that the group davfs2 can reach.
    const SCRIPT: &str = r#"
        chgrp davfs2 "$CACHE" && echo "cache_dir $CACHE" >davfs2.conf && mkdir drive &&
        printf 'ann\n%s\n' "$PASSWORD" | /sbin/mount.davfs "$URL" drive -o conf="$PWD/davfs2.conf" || exit
        cp -r many drive/
        copied=$?
        umount drive && exit $copied"#;
    let laptop = Laptop::new();
    for number in 0..FILES {
        laptop.house.user.write(&format!("many/{number}"), &number.to_string());
    }
    let cache = tempfile::tempdir().unwrap();
    fs::set_permissions(&cache, fs::Permissions::from_mode(0o775)).unwrap();
    let mut shell = laptop.program("unshare");
    shell.args(["--mount", "sh", "-c", SCRIPT]).env("CACHE", cache.path());
    succeeds(shell.env("URL", &laptop.url).env("PASSWORD", &laptop.password));
    assert_eq!(laptop.house.paths("/many/").iter().filter(|it| !it.ends_with('/')).count(), FILES);
    assert_eq!(laptop.house.says("file get /many/399"), "399");
}

#[test]
fn gvfs_mounts_the_drive_itself_and_copies_there_and_back() {
    const SCRIPT: &str = r#"
        printf 'ann\n%s\n' "$PASSWORD" | gio mount "$URL"
        gio mkdir "$URL"Büro
        gio copy letter "$URL"Büro/draft
        gio move "$URL"Büro/draft "$URL"Büro/letter
        gio copy "$URL"Büro/letter back
        gio mount --list"#;
    let laptop = Laptop::new();
    laptop.house.user.write("letter", "Dear Ben");
    let url = laptop.url.replacen("http", "dav", 1);
    let mut session = laptop.program("dbus-run-session");
    session.args(["--", "sh", "-ec", SCRIPT]).env("URL", &url).env("PASSWORD", &laptop.password);
    session.env("GVFS_DISABLE_FUSE", "1").env("XDG_RUNTIME_DIR", laptop.house.user.path(""));
    let mounts = succeeds(&mut session).out;
    assert!(mounts.contains(&format!("-> {}", url.trim_end_matches('/'))), "{mounts}");
    assert_eq!(laptop.house.read("back"), b"Dear Ben");
}
