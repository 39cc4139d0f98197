//! Layout overrides. A record stores the layout chosen at write time, and the leader can override it with a [`LayoutOverride`].
//!
//! Overrides are keyed by UUID, so a capsule keeps its layout when it is copied, renamed or held.

use crate::{
    Layout,
    placement::{Draw, Placed},
    record::Record,
};
use althing_context::json;
use althing_keys::{Keyring, Keys};
use althing_protocol::Result;
use althing_realm::{View, kv};
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// Key prefix for layout overrides, followed by the capsule's UUID.
pub(crate) const LAYOUTS: &str = "/.althing/nodes/layouts/";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct LayoutOverride {
    /// The explicit placement, or `None` for the implicit layout on the first keepers.
    pub(crate) placed: Option<Placed>,
    /// The source of a move in progress. Cleared once every target member has verified its parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) moving_from: Option<Source>,
    /// A different layout proposed by the placement program, pending until it has been stable for long enough.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) next: Option<Next>,
}

/// The source of a move: the last fully stored layout.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Source {
    /// The source layout, or `None` for the implicit one on the first keepers.
    pub(super) layout: Option<Layout>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Next {
    /// The proposed layout, or `None` for the implicit one on the first keepers.
    pub(super) layout: Option<Layout>,
    /// When this layout was first proposed, by the leader's clock. Persists across leader changes.
    pub(super) since_us: u64,
    pub(super) warning: Option<Fault>,
}

/// A placement program, and its warning.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Fault {
    pub(super) program: String,
    pub(super) warning: String,
}

impl Fault {
    pub(super) fn of(placed: Option<&Placed>) -> Option<Self> {
        Some(Self { warning: placed?.warning.clone()?, program: placed?.program.clone() })
    }
}

impl LayoutOverride {
    /// Returns the placement stored in `record`, which applies until the leader overrides it.
    pub(super) fn of(record: &Record) -> Self {
        Self { placed: record.details.placed.clone(), ..Self::default() }
    }

    /// Returns the effective placement for `record`, including any override. Blocks.
    pub(crate) fn in_force(keyring: &Keyring, view: &View, record: &Record) -> Result<Self> {
        let row = match keyring.get(view)? {
            Some(keys) => Self::get(view, &keys, record.details.id)?.0,
            None => None,
        };
        Ok(row.unwrap_or_else(|| Self::of(record)))
    }

    /// Returns the explicit layout, or `None` for the implicit one on the first keepers.
    pub(crate) fn layout(&self) -> Option<&Layout> {
        self.placed.as_ref()?.layout.as_ref()
    }

    /// Whether the default placement chooses the members.
    pub(super) fn is_default(&self) -> bool {
        self.placed.as_ref().is_none_or(Placed::is_default)
    }

    /// Returns the member selection parameters for the next placement decision on capsule `id`.
    pub(crate) fn draw(&self, id: Uuid) -> Draw<'_> {
        let by_size = self.placed.as_ref().is_none_or(|it| it.is_default() || it.by_size);
        Draw { seed: id, old: self.layout(), silent: &[], by_size }
    }

    /// False while the data is being moved.
    pub(crate) fn is_settled(&self) -> bool {
        self.moving_from.is_none()
    }

    pub(crate) fn id(key: &str) -> Option<Uuid> {
        key.strip_prefix(LAYOUTS)?.parse().ok()
    }

    /// Unseals a stored override. Returns `None` unless a node sealed `value` for this key.
    pub(crate) fn open(keys: &Keys, key: &str, value: &[u8]) -> Option<Self> {
        json::decode(key, &keys.unseal(key.as_bytes(), value).ok()??).ok()
    }

    /// Reads the layout override for capsule `id`, and its revision. Blocks.
    pub(super) fn get(view: &View, keys: &Keys, id: Uuid) -> Result<(Option<Self>, u64)> {
        let key = key(id);
        let open = |stored: kv::Stored| (Self::open(keys, &key, &stored.value), stored.modify);
        Ok(kv::get(view, &key)?.map_or((None, 0), open))
    }
}

pub(super) fn key(id: Uuid) -> String {
    format!("{LAYOUTS}{id}")
}
