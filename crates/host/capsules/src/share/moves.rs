//! What a change declares about its files, so that their links follow.

use super::{
    item::{Identity, Item},
    record::Terms,
};
use crate::{Change, FolderPath};
use althing_protocol::PublicKey;
use uuid::Uuid;

/// A move that a change performs, or performs a part of.
#[derive(Clone)]
pub(crate) enum Move {
    File {
        from: String,
        to: String,
    },
    Folder {
        from: FolderPath,
        to: FolderPath,
    },
    /// The file gets its next version. With `only_of`, only the links that this key created follow.
    Save {
        path: String,
        only_of: Option<PublicKey>,
    },
    /// The capsule `id` comes back in the middle of a save. Its path had been in use since the log index `created`.
    Return {
        path: String,
        id: Uuid,
        created: u64,
    },
}

impl Move {
    pub(super) fn source(&self) -> &str {
        match self {
            Self::File { from, .. } => from,
            Self::Folder { from, .. } => from,
            Self::Save { path, .. } | Self::Return { path, .. } => path,
        }
    }

    /// Whether this brings back the file that `item` showed until it was deleted.
    pub(super) fn brings_back(&self, item: &Item) -> bool {
        let Self::Return { path, id, created } = self else { return false };
        let Identity::File { id: shared, seen } = &item.identity else { return false };
        *path == item.path && id == shared && created <= seen
    }

    pub(super) fn destination(&self, item: &Item, terms: Option<&Terms>) -> Option<String> {
        match self {
            Self::File { from, to } => {
                let stays_a_file = !item.is_folder() && !to.ends_with('/');
                (stays_a_file && *from == item.path).then(|| to.clone())
            }
            Self::Folder { from, to } => {
                let path = format!("{to}{}", item.path.strip_prefix(&**from)?);
                (item.is_folder() && path != "/").then_some(path)
            }
            Self::Save { path, only_of } => {
                let is_creator =
                    |key: PublicKey| terms.is_some_and(|it| it.creator == key.to_string());
                (*path == item.path && only_of.is_none_or(is_creator)).then(|| path.clone())
            }
            Self::Return { .. } => None,
        }
    }
}

impl Change {
    /// Declares that this change moves a file, so that its links follow.
    pub fn moving_file(mut self, from: &str, to: &str) -> Self {
        self.moves.push(Move::File { from: from.to_owned(), to: to.to_owned() });
        self
    }

    /// Declares that this change is part of a folder's move. Links follow only into folders that have no files.
    pub fn moving_folder(mut self, from: &str, to: &str) -> Self {
        self.moves.push(Move::Folder { from: FolderPath::new(from), to: FolderPath::new(to) });
        self
    }
}
