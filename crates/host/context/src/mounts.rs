//! Looks up the mount point of a canonical path. All functions block.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

/// The environment variable for users with ordinary folders under `/mnt`.
pub const ALLOW_UNMOUNTED: &str = "ALTHING_ALLOW_UNMOUNTED";

/// Whether a folder may be used although its disk seems to be missing.
pub fn allows_unmounted() -> bool {
    env::var_os(ALLOW_UNMOUNTED).is_some_and(|it| !it.is_empty())
}

/// Returns the mount point that `dir` is on now.
pub fn current_point(dir: &Path) -> Option<PathBuf> {
    mount_point(&fs::read_to_string("/proc/self/mounts").ok()?, dir)
}

/// Returns the mount point that `dir` is on when all disks of `/etc/fstab` are mounted.
pub fn configured_point(dir: &Path) -> Option<PathBuf> {
    mount_point(&fs::read_to_string("/etc/fstab").ok()?, dir)
}

/// The innermost mount point of `dir` in a `table` with the format of `/etc/fstab`.
fn mount_point(table: &str, dir: &Path) -> Option<PathBuf> {
    let lines = table.lines().filter(|line| !line.trim_start().starts_with('#'));
    let points = lines.filter_map(|line| line.split_whitespace().nth(1));
    points.map(|it| PathBuf::from(it.replace("\\040", " "))).filter(|it| dir.starts_with(it)).max()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_innermost_mount_point() {
        let table = " #UUID=0 /srv/old ext4\n\nUUID=1\t/srv/my\\040disk/ ext4 nofail\r\n/dev/a / ext4\n/swap none swap";
        for (dir, point) in
            [("/srv/my disk/althing", "/srv/my disk"), ("/srv/my disk2", "/"), ("/srv/old", "/")]
        {
            assert_eq!(mount_point(table, Path::new(dir)), Some(point.into()));
        }
    }
}
