//! Path listings. A listing shows folders and skips their contents.

use crate::{
    cursor::{Cursor, behind},
    node::File,
    page::Page,
    volume::{ROOT, Volume},
};
use althing_sdk::{Reply, Result, bail};
use serde::Serialize;

/// A listing entry. Folders have only a path.
#[derive(Serialize)]
pub(crate) struct Listed {
    path: String,
    #[serde(flatten)]
    file: Option<Facts>,
}

#[derive(Serialize)]
struct Facts {
    id: String,
    size: u64,
    revision: u64,
}

impl Listed {
    pub(crate) fn file(path: String, file: &File) -> Self {
        let File { size, revision, .. } = *file;
        Self { path, file: Some(Facts { id: file.capsule().to_owned(), size, revision }) }
    }
}

pub(crate) struct List<'a> {
    pub(crate) prefix: &'a str,
    pub(crate) delimiter: Option<&'a str>,
}

impl List<'_> {
    pub(crate) fn page(&self, after: Option<&str>, limit: Option<usize>) -> Result<Reply> {
        let Some(inside) = self.prefix.strip_prefix(ROOT) else {
            bail!("prefix {:?}: must begin with {ROOT}", self.prefix);
        };
        let mut start = after.map(|path| self.behind(path)).unwrap_or_default();
        start = start.max(self.prefix.into());
        let volumes = inside.split_inclusive('/').next().unwrap_or_default();
        let first = after.and_then(|path| path.strip_prefix(ROOT)?.split('/').next());
        let mut volumes = Volume::each(volumes, first.unwrap_or_default());
        let mut page = Page::new(limit)?;
        while page.has_room()
            && let Some(volume) = volumes.next().transpose()?
        {
            self.add(&volume, &mut start, &mut page)?;
        }
        page.reply()
    }

    /// Adds the paths of `volume` from `start` on, and advances `start` past them.
    fn add(&self, volume: &Volume, start: &mut Vec<u8>, page: &mut Page<Listed>) -> Result<()> {
        let top = format!("{ROOT}{}/", volume.name);
        let mut cursor = Cursor::at(volume.root, b"")?;
        while page.has_room() {
            match start.strip_prefix(top.as_bytes()) {
                Some(name) => cursor.skip_to(name)?,
                None if top.as_bytes() < start.as_slice() => break,
                None => {}
            }
            let Some((name, file)) = cursor.next_file()? else { break };
            let path = format!("{top}{name}");
            if !path.starts_with(self.prefix) {
                break;
            }
            *start = self.behind(&path);
            match self.folder(&path) {
                Some(folder) => page.push(folder, Listed { path: folder.to_owned(), file: None }),
                None => page.push(&path, Listed::file(path.clone(), &file)),
            }
        }
        Ok(())
    }

    /// The folder that `path` is grouped into, if any.
    fn folder<'a>(&self, path: &'a str) -> Option<&'a str> {
        let delimiter = self.delimiter.filter(|text| !text.is_empty())?;
        let at = path.strip_prefix(self.prefix)?.find(delimiter)?;
        Some(&path[..self.prefix.len() + at + delimiter.len()])
    }

    /// The first key after `path`, or after the folder that it is grouped into. UTF-8 never contains byte 255.
    fn behind(&self, path: &str) -> Vec<u8> {
        self.folder(path).map_or_else(|| behind(path), |it| [it.as_bytes(), &[u8::MAX]].concat())
    }
}
