//! Finds the companions of a hidden photo that were deleted or replaced earlier. They would show it in the trash.

use super::{Fate, Position, Trash, entry::COPIES_SEARCHED_MAX};
use crate::{
    maintenance::Place,
    moves::{NotedIds, hides},
};
use althing_protocol::Result;

impl Trash {
    /// The still visible versions of the companions of a photo that was hidden by a move from `from` to `to`. None
    /// count while a copy of the photo is shared, since they may be that copy's.
    pub(super) fn companion_versions(
        &self,
        NotedIds { photo, companions }: &NotedIds,
        from: &str,
        to: &str,
    ) -> Result<Vec<Position>> {
        let privacy = self.records.realm.privacy()?;
        let index = self.records.index();
        // What was more private than the photo is somebody else's.
        let gives_away = |path: &str| hides(&privacy, path, to) && !hides(&privacy, from, path);
        let mut copies = photo.iter().flat_map(|id| index.paths_of(*id));
        if companions.is_empty() || copies.any(|path| gives_away(&path)) {
            return Ok(Vec::new());
        }
        let names =
            companions.iter().flat_map(|id| index.census.names(*id).take(COPIES_SEARCHED_MAX));
        let versions = names.filter_map(|name| match name.place {
            Place::Trash(position) => index.trash.at(position),
            Place::Path | Place::Hold(_) => None,
        });
        let visible = versions
            .filter(|it| !matches!(it.fate, Some(Fate::MovedTo(_))) && gives_away(&it.path));
        Ok(visible.map(|version| version.position).collect())
    }
}
