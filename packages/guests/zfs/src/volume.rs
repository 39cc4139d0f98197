//! Datasets and snapshots. Both are volumes, which are named tree roots.

use crate::{node::NodeId, page::Page, shares};
use althing_sdk::{Error, Reply, Result, bail, context, db, ensure, reply};
use serde::{Deserialize, Serialize};

/// The mount point of the datasets.
pub(crate) const ROOT: &str = "/zfs/";
/// The maximum length of a dataset name, and of the part of a snapshot name after the `@`.
pub const NAME_BYTES_MAX: usize = 128;
/// The maximum path length. Nodes have the same limit.
pub const PATH_BYTES_MAX: usize = 2 << 10;

#[derive(Serialize, Deserialize)]
pub(crate) struct Volume {
    /// `photos`, or `photos@monday` for a snapshot.
    pub(crate) name: String,
    pub(crate) files: u64,
    pub(crate) bytes: u64,
    created_us: u64,
    /// The snapshot that this dataset was cloned from.
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
    /// `None` if the volume is empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) root: Option<NodeId>,
}

pub(crate) fn is_snapshot(name: &str) -> bool {
    name.contains('@')
}

/// Returns the key prefix for datasets or snapshots, depending on `name`.
fn table(name: &str) -> &'static str {
    if is_snapshot(name) { "s" } else { "d" }
}

/// Builds a volume's key. The trailing slash makes volumes sort in path order.
fn key(name: &str) -> String {
    format!("{}{name}/", table(name))
}

/// Splits `path` into volume and file name.
pub(crate) fn split(path: &str) -> Option<(&str, &str)> {
    path.strip_prefix(ROOT)?.split_once('/')
}

fn check_name(kind: &str, name: &str) -> Result<()> {
    let is_plain = !name.contains(|c: char| c.is_control() || matches!(c, '/' | '@'));
    ensure!(
        is_plain && !name.starts_with('.') && (1..=NAME_BYTES_MAX).contains(&name.len()),
        "{kind} {name:?}: wants 1 to {NAME_BYTES_MAX} bytes, without / and @, and no dot in front"
    );
    Ok(())
}

impl Volume {
    /// Creates an empty dataset without saving it.
    pub(crate) fn new(name: &str) -> Result<Self> {
        check_name("dataset", name)?;
        let (name, created_us) = (name.to_owned(), context::timestamp_us());
        Ok(Self { name, files: 0, bytes: 0, created_us, origin: None, root: None })
    }

    pub(crate) fn find(name: &str) -> Result<Option<Self>> {
        db::get_json(key(name))
    }

    pub(crate) fn require(name: &str) -> Result<Self> {
        let kind = if is_snapshot(name) { "snapshot" } else { "dataset" };
        Self::find(name)?.ok_or_else(|| {
            Error::new(format!(
                "{kind} {name:?}: does not exist; `althing zfs list` shows datasets and snapshots"
            ))
        })
    }

    /// Iterates over datasets whose `NAME/` starts with `prefix`, or over snapshots if `prefix` contains `@`.
    pub(crate) fn each(prefix: &str, after: &str) -> impl Iterator<Item = Result<Self>> + use<> {
        let table = table(prefix);
        let rows = db::scan(format!("{table}{prefix}")).after(format!("{table}{after}"));
        rows.map(|row| row.and_then(|(key, value)| db::decode(&key, &value)))
    }

    pub(crate) fn save(&self) -> Result<()> {
        db::put_json(key(&self.name), self)
    }

    /// Makes `self` share the tree of `source`, and saves it.
    fn share(mut self, source: &Self) -> Result<Self> {
        source.root.into_iter().try_for_each(shares::share)?;
        self.root.into_iter().try_for_each(shares::unshare)?;
        (self.root, self.files, self.bytes) = (source.root, source.files, source.bytes);
        self.save().map(|()| self)
    }

    /// Strips the internal root id for use in a reply.
    fn shown(self) -> Self {
        Self { root: None, ..self }
    }
}

fn check_is_free(name: &str) -> Result<()> {
    ensure!(
        Volume::find(name)?.is_none(),
        "{name}: exists; choose another name, or run `althing zfs destroy {name}` first"
    );
    Ok(())
}

/// Loads the snapshot `name`, and returns it with its dataset's name.
fn require_snapshot(name: &str) -> Result<(Volume, &str)> {
    let Some((dataset, _)) = name.split_once('@') else {
        bail!("snapshot {name:?}: wants DATASET@NAME, like photos@monday");
    };
    Ok((Volume::require(name)?, dataset))
}

pub(crate) fn snapshot(dataset: &str, name: &str) -> Result<Reply> {
    check_name("snapshot", name)?;
    let snapshot = Volume { name: format!("{dataset}@{name}"), ..Volume::new(dataset)? };
    check_is_free(&snapshot.name)?;
    reply(snapshot.share(&Volume::require(dataset)?)?.shown())
}

pub(crate) fn clone(snapshot: &str, dataset: &str) -> Result<Reply> {
    let clone = Volume { origin: Some(snapshot.to_owned()), ..Volume::new(dataset)? };
    check_is_free(dataset)?;
    reply(clone.share(&require_snapshot(snapshot)?.0)?.shown())
}

pub(crate) fn rollback(snapshot: &str) -> Result<()> {
    let (snapshot, dataset) = require_snapshot(snapshot)?;
    Volume::require(dataset)?.share(&snapshot).map(drop)
}

pub(crate) fn destroy(name: &str) -> Result<()> {
    let volume = Volume::require(name)?;
    if let Some(snapshot) = Volume::each(&format!("{name}@"), "").next() {
        bail!(
            "dataset {name}: has the snapshot {}; destroy the snapshots first, or add --recursive",
            snapshot?.name
        );
    }
    volume.root.into_iter().try_for_each(shares::unshare)?;
    db::delete(key(name)).map(drop)
}

pub(crate) fn page(prefix: &str, after: Option<&str>, limit: Option<usize>) -> Result<Reply> {
    let mut volumes = Volume::each(prefix, &after.map_or(String::new(), |name| format!("{name}/")));
    let mut page = Page::new(limit)?;
    while page.has_room()
        && let Some(volume) = volumes.next().transpose()?
    {
        page.push(&volume.name.clone(), volume.shown());
    }
    page.reply()
}
