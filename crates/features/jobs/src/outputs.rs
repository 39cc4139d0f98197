//! Collects the output files of a host command or WASI command.
//!
//! Inputs such as archives can make a program create symlinks, so the walk opens each name relative to its directory
//! and never follows links.

use crate::{
    command::no_place,
    workspace::{OUT_ENTRIES_MAX, disk_error},
};
use althing_protocol::{Error, Result, limits, v1};
use rustix::{
    fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, openat, statat},
    path::Arg,
};
use std::{collections::BTreeMap, fs::File, os::fd::AsFd, path::Path};

/// Maximum directory depth of the output.
const DEPTH_MAX: usize = 32;

/// The destination folder in the realm, without a trailing slash.
fn folder(spec: &v1::JobSpec) -> Result<String> {
    let place = spec.places.first().ok_or_else(no_place)?;
    let folder = format!("{}/{}", place.trim_end_matches('/'), spec.folder.trim_matches('/'));
    Ok(folder.trim_end_matches('/').to_owned())
}

/// Opens the files under `out`, and returns them by their paths in the realm.
pub(crate) fn collect(out: &Path, spec: &v1::JobSpec) -> Result<BTreeMap<String, File>> {
    let mut walk = Walk::default();
    walk.visit(&CWD, out, "")?;
    walk.files.into_iter().map(|(path, file)| Ok((folder(spec)? + &path, file))).collect()
}

#[derive(Default)]
struct Walk {
    files: Vec<(String, File)>,
    entries: usize,
}

impl Walk {
    fn visit(&mut self, parent: &dyn AsFd, name: impl Arg + Copy, path: &str) -> Result<()> {
        let stat = statat(parent, name, AtFlags::SYMLINK_NOFOLLOW).map_err(disk_error)?;
        let flags = OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let open =
            || openat(parent, name, flags, Mode::empty()).map(File::from).map_err(disk_error);
        self.entries += 1;
        match FileType::from_raw_mode(stat.st_mode) {
            _ if self.entries > OUT_ENTRIES_MAX || path.matches('/').count() > DEPTH_MAX => Err(
                too_many(&format!("{OUT_ENTRIES_MAX} folders, or {DEPTH_MAX} levels of folders")),
            ),
            FileType::Directory => self.enter(&open()?, path),
            FileType::RegularFile if self.files.len() == limits::TXN_OPS_MAX => {
                Err(too_many(&format!("{} files", limits::TXN_OPS_MAX)))
            }
            FileType::RegularFile if !path.is_empty() => {
                self.files.push((path.to_owned(), open()?));
                Ok(())
            }
            _ => Err(Error::invalid(format!(
                "output {{out}}{}: is a link or a special file; write regular files only",
                path.escape_debug()
            ))),
        }
    }

    fn enter(&mut self, folder: &File, path: &str) -> Result<()> {
        for entry in Dir::read_from(folder).map_err(disk_error)? {
            let entry = entry.map_err(disk_error)?;
            let name = entry.file_name();
            let name = name.to_str().map_err(|_| {
                Error::invalid(format!("output {name:?}: its name is not UTF-8; rename the file"))
            })?;
            if !matches!(name, "." | "..") {
                self.visit(folder, name, &format!("{path}/{name}"))?;
            }
        }
        Ok(())
    }
}

pub(crate) fn too_many(limit: &str) -> Error {
    Error::invalid(format!("result: has more than {limit}; write an archive, or split the job"))
}
