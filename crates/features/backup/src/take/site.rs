//! Judges whether a backup would outlive the data that it protects. All functions block.

use crate::archive::Place;
use althing_capsules::lacks_disk;
use althing_context::{
    container::{is_in_container, volume_of},
    mounts,
};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Where a backup is, relative to the node's data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Site {
    /// A bucket, or another file system.
    Apart,
    /// This undoes mistakes, and the owner may copy it elsewhere, so it is recorded with a caveat.
    SameDisk,
    DataDirectory,
    OwnVolume,
    EmptyMountPoint,
}

impl Site {
    /// Locates `place` relative to the data directory `data`.
    pub(super) fn of(place: &Place, data: &Path) -> Self {
        let (Place::File(path) | Place::Folder(path)) = place else { return Self::Apart };
        let resolve = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let path = resolve(path);
        // Files may have a disk of their own.
        let stores = [resolve(data), resolve(&data.join("capsules"))];
        let table = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
        let is_unmounted = match is_in_container() {
            true => Mount::of(&table, &path).is_some_and(|mount| mount.binds_empty_mount_point()),
            false => lacks_disk(&path),
        };
        let device = |path: &Path| Mount::of(&table, path).map(|mount| mount.device);
        if path.starts_with(&stores[0]) {
            Self::DataDirectory
        } else if is_in_container() && volume_of(&path) == volume_of(&stores[0]) {
            Self::OwnVolume
        } else if is_unmounted && !mounts::allows_unmounted() {
            Self::EmptyMountPoint
        } else if device(&path).is_some_and(|own| stores.iter().any(|it| device(it) == Some(own))) {
            Self::SameDisk
        } else {
            Self::Apart
        }
    }

    /// Returns the reason and the remedy, if a backup here does not count.
    pub(crate) fn fault(self) -> Option<String> {
        let fault = match self {
            Self::Apart | Self::SameDisk => return None,
            Self::DataDirectory => {
                "it is inside the data directory, and would be lost with it; name a folder on another disk"
            }
            Self::OwnVolume => {
                "it is on the node's own volume, and would be lost with it; mount a folder of another disk"
            }
            Self::EmptyMountPoint => {
                "no disk is mounted there; mount it, and restart the container if the node runs in one"
            }
        };
        Some(format!("the backup was written but does not count, because {fault}"))
    }
}

/// A line of `/proc/self/mountinfo`.
struct Mount<'a> {
    /// Unlike a file's device number, this is the same for all subvolumes of a btrfs.
    device: &'a str,
    /// The mounted folder's path within its file system.
    root: &'a Path,
    point: PathBuf,
}

impl<'a> Mount<'a> {
    /// Finds the innermost mount of the canonical `path`.
    fn of(table: &'a str, path: &Path) -> Option<Self> {
        let mounts = table.lines().filter_map(Self::parse);
        mounts.filter(|it| path.starts_with(&it.point)).max_by_key(|it| it.point.as_os_str().len())
    }

    fn parse(line: &'a str) -> Option<Self> {
        let mut fields = line.split(' ').skip(2);
        let device = fields.next()?;
        let root = Path::new(fields.next()?);
        Some(Self { device, root, point: fields.next()?.replace("\\040", " ").into() })
    }

    /// With a disk at the host's `/mnt/usb`, the root would be a path on that disk, and not begin with `/mnt`. `/media` is
    /// left out, because many data disks have a folder of that name.
    fn binds_empty_mount_point(&self) -> bool {
        self.root.starts_with("/mnt")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_mount_point_shows_whether_its_disk_is_there() {
        for (source, is_empty) in
            [("8:1 /mnt/usb", true), ("8:17 /", false), ("8:17 /media", false)]
        {
            let table = format!("2 1 {source} /my\\040backup rw\n1 0 0:40 / / rw");
            let mount = Mount::of(&table, Path::new("/my backup/althing")).unwrap();
            assert!(source.starts_with(mount.device));
            assert_eq!(mount.binds_empty_mount_point(), is_empty, "{source}");
        }
    }

    #[test]
    fn a_folder_is_judged_by_where_it_is() {
        let dir = tempfile::tempdir().unwrap();
        let data = dir.path().canonicalize().unwrap().join("data");
        let site = |path| Site::of(&Place::Folder(path), &data);
        assert_eq!(site(data.join("backups")), Site::DataDirectory);
        assert_eq!(site(data.with_file_name("backups")), Site::SameDisk);
        assert_eq!(site("/proc".into()), Site::Apart);
    }
}
