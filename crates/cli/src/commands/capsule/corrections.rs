//! Exports corrected dates as XMP files, which an import and other photo programs read.

use super::select::{Item, Selected};
use crate::values::read_within;
use crate::{prelude::*, values::file_error};
use althing_capsules::path;
use althing_media::{
    ExportedXmp, XMP_SUFFIXES,
    api::{
        DateDetail, DateSource, MEDIA_LIST, MEDIA_SHOW, MediaItem, MediaListInput, MediaShowInput,
    },
    xmp_paths,
};
use std::{
    collections::{HashMap, HashSet},
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// The corrected dates among the files of a download.
#[derive(Default)]
pub(super) struct Corrections {
    by_file: HashMap<FileKey, MediaItem>,
    /// The paths of the XMP files in the download, in lower case because the local disk may ignore case.
    stored: HashSet<String>,
    superseded: HashSet<String>,
}

impl Corrections {
    pub(super) async fn of(remote: &Remote, selected: &Selected) -> Result<Self> {
        let mut corrections = Self::default();
        // A file that has left its path since it was selected has no correction to export.
        none_if(&[Kind::NotFound], corrections.fetch(remote, selected).await)?;
        Ok(corrections)
    }

    /// Whether `item` is the XMP file of an earlier export, which a newer correction replaces in this download.
    pub(super) fn supersedes(&self, item: &Item) -> bool {
        self.superseded.contains(&item.path)
    }

    fn note_xmp_files(&mut self, items: &[Item]) {
        let [fallback, _] = XMP_SUFFIXES;
        let corrected =
            items.iter().filter(|item| self.get(item).is_some_and(|it| !is_from_xmp(it)));
        let names: HashSet<_> = corrected.map(|item| format!("{}{fallback}", item.path)).collect();
        for item in items {
            let lower_case = item.path.to_lowercase();
            if names.contains(&item.path) && item.size <= ExportedXmp::BYTES_MAX as u64 {
                self.superseded.insert(item.path.clone());
            } else if lower_case.ends_with(".xmp") {
                self.stored.insert(lower_case);
            }
        }
    }

    fn get(&self, item: &Item) -> Option<&MediaItem> {
        self.by_file.get(&FileKey::new(&item.path, item.revision))
    }

    async fn fetch(&mut self, remote: &Remote, selected: &Selected) -> Result<()> {
        match selected {
            Selected::One(item) if item.is_media => {
                self.add(
                    remote.send(MEDIA_SHOW, &MediaShowInput { path: item.path.clone() }).await?,
                );
            }
            Selected::Folder(folder, items) if items.iter().any(|item| item.is_media) => {
                let mut input = MediaListInput {
                    path: folder.clone(),
                    recursive: true,
                    ..MediaListInput::default()
                };
                loop {
                    let page = remote.send(MEDIA_LIST, &input).await?;
                    page.items.into_iter().for_each(|item| self.add(item));
                    let Some(next) = page.next else { break };
                    input.after = Some(next);
                }
                self.note_xmp_files(items);
            }
            _ => {}
        }
        Ok(())
    }

    fn add(&mut self, item: MediaItem) {
        if item.taken_from == DateSource::Person {
            self.by_file.insert(FileKey::new(&item.capsule.path, item.capsule.revision), item);
        }
    }

    /// Writes the corrected date of `item` beside `file`, its download.
    pub(super) fn export(&self, item: &Item, file: &Path) -> Result<()> {
        if !item.is_media || !fs::symlink_metadata(file).is_ok_and(|it| it.is_file()) {
            return Ok(());
        }
        let [fallback, usual] = XMP_SUFFIXES.map(|suffix| self.slot(item, file, suffix));
        // An earlier export may have described another picture, or a correction that has been undone.
        for slot in [&fallback, &usual] {
            if !slot.is_stored && is_exported(&slot.file) {
                fs::remove_file(&slot.file).map_err(|error| file_error(&slot.file, &error))?;
            }
        }
        let Some(correction) = self.get(item) else { return Ok(()) };
        if is_from_xmp(correction) && self.has_stored_xmp(item) {
            return Ok(());
        }
        let slot = if usual.is_free() && fallback.is_free() { usual } else { fallback };
        if !slot.is_free() {
            return Err(Error::conflict(format!(
                "file {}: its corrected date needs the name {:?}, which is taken; delete or rename that XMP file",
                item.path, slot.file
            )));
        }
        write(&slot.file, correction, file).map_err(|error| file_error(&slot.file, &error))
    }

    fn slot(&self, item: &Item, file: &Path, suffix: &str) -> Slot {
        let mut name = file.as_os_str().to_owned();
        name.push(suffix);
        let is_stored = self.stored.contains(&format!("{}{suffix}", item.path).to_lowercase());
        Slot { file: name.into(), is_stored }
    }

    fn has_stored_xmp(&self, item: &Item) -> bool {
        xmp_paths(&item.path).iter().any(|it| self.stored.contains(&it.to_lowercase()))
    }
}

/// Identifies a file in two listings, which may spell its folder in different Unicode forms.
#[derive(PartialEq, Eq, Hash)]
struct FileKey {
    path: String,
    revision: u64,
}

impl FileKey {
    fn new(path: &str, revision: u64) -> Self {
        Self { path: path::composed(path).into_owned(), revision }
    }
}

/// A local name for an XMP file.
struct Slot {
    file: PathBuf,
    /// Whether another file of the download gets this name.
    is_stored: bool,
}

impl Slot {
    fn is_free(&self) -> bool {
        !self.is_stored && fs::symlink_metadata(&self.file).is_err()
    }
}

fn is_from_xmp(item: &MediaItem) -> bool {
    item.taken_detail == Some(DateDetail::Xmp)
}

/// Far more than an export writes into one file.
const EXPORTED_BYTES_MAX: usize = 1 << 20;

/// Whether an export wrote `file`, and no program has added to it.
fn is_exported(file: &Path) -> bool {
    file.is_file()
        && read_within(file, EXPORTED_BYTES_MAX)
            .is_ok_and(|bytes| ExportedXmp::parse(&bytes).is_some())
}

fn write(file: &Path, correction: &MediaItem, picture: &Path) -> io::Result<()> {
    let mut temporary = tempfile::Builder::new()
        .prefix(".althing-")
        .permissions(fs::metadata(picture)?.permissions())
        .tempfile_in(file.parent().unwrap_or(Path::new(".")))?;
    // A transform may have changed the download, so the stored hash does not apply.
    let hash = blake3::Hasher::new().update_reader(fs::File::open(picture)?)?.finalize().to_hex();
    let date = correction.taken.to_string();
    write!(temporary, "{}", ExportedXmp { hash: hash.as_str(), date: &date })?;
    temporary.as_file().sync_data()?;
    temporary.persist(file)?;
    Ok(())
}
