//! Tests `althing config` with running and stopped nodes.

use althing_harness::User;
use std::{
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
};

#[test]
fn values_are_validated_while_the_node_is_stopped() {
    let user = User::new();
    user.json(&["init"]);
    let file = || fs::read_to_string(user.path("data/config/host.toml")).unwrap();
    let before = file();
    for (key, value, words) in [
        ("limits.brust", "512", "limits.burst"),
        ("limits.burst", "many", "burst"),
        ("limits.burst", "3", "below one full batch"),
        ("backup.at", "25:00", "not a time of day"),
    ] {
        let (_, kind, message) = user.fails(&["config", "set", key, value]);
        assert!(kind == "invalid" && message.contains(words), "{message}");
    }
    assert_eq!(file(), before);
    let said = user.says(&["config", "set", "limits.burst", "512"]);
    assert_eq!(said.trim(), "limits.burst = 512 (from the next start of the node)");
    assert_eq!(file(), before.replace("# burst = 200000", "burst = 512"));
    let mut get = user.command(&["config", "get", "limits.burst"]);
    let said = String::from_utf8(get.env("ALTHING_LIMITS_BURST", "600").output().unwrap().stdout);
    assert_eq!(
        said.unwrap().trim(),
        "limits.burst = 600 (ALTHING_LIMITS_BURST overrides the file)"
    );
    user.says(&["config", "unset", "limits.burst"]);
    assert_eq!(file(), before);
}

#[test]
fn editing_the_config_file_preserves_symlink_and_mode() {
    let user = User::new();
    user.write("real.toml", "# Mine.\n");
    let real = user.path("real.toml");
    let link = user.path("link.toml");
    fs::set_permissions(&real, fs::Permissions::from_mode(0o644)).unwrap();
    symlink(&real, &link).unwrap();
    user.says(&["--config", link.to_str().unwrap(), "config", "set", "board.kind", "machine"]);
    assert_eq!(fs::read_to_string(&real).unwrap(), "# Mine.\n\n[board]\nkind = \"machine\"\n");
    assert_eq!(fs::metadata(&real).unwrap().permissions().mode() & 0o777, 0o644);
    assert!(link.is_symlink() && !user.path("data").exists());
}

#[test]
fn running_node_reports_when_a_flag_overrides_a_setting() {
    let user = User::new();
    user.json(&["init"]);
    let _node = user.up_with(&["--set", "limits.burst=600"]);
    let said = user.says(&["config", "set", "limits.burst", "512"]);
    assert_eq!(said.trim(), "limits.burst = 600 (a flag overrides the file)");
    assert!(user.fails(&["config", "set", "limits.burst", "3"]).2.contains("full batch"));
    user.says(&["config", "set", "limits.queue_max", "99"]);
    assert_eq!(user.json(&["config", "get", "limits.queue_max"])["needs_restart"], true);
    assert_eq!(user.json(&["config", "unset", "limits.queue_max"])["needs_restart"], false);
}
