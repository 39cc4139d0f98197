//! The steps that delete, move and hide files, and take snapshots.

use super::{ELDER, FOLDERS, HIDDEN, Planted, Route, Run, SCALES, State};
use althing_capsules::path::decomposed;
use rand::{
    RngExt,
    seq::{IndexedRandom, IteratorRandom},
};
use serde_json::json;

impl Run {
    pub(super) fn delete(&mut self) {
        let Planted { path, state, .. } = self.planted.choose(&mut self.random).unwrap();
        if *state != State::Present {
            return;
        }
        let path = path.clone();
        match self.random.random_range(0..6) {
            0 if self.ids.contains_key(&path) => self.destroy(&path),
            0..3 => self.remove(&path),
            _ => {}
        }
    }

    pub(super) fn remove(&mut self, path: &str) {
        eprintln!("  delete {path}");
        self.home.call("action:vdfs.delete_entry.v1", json!({"entry": self.spelled(path)}));
        self.note_deletion(path);
    }

    /// Permanently deletes a file. Its name remains in the log.
    fn destroy(&mut self, path: &str) {
        self.does(format!("file rm {} --for-good", self.spelled(path)));
        self.note_deletion(path);
        self.content(path).state = State::Destroyed;
    }

    fn note_deletion(&mut self, path: &str) {
        self.rules.links.retain(|link| link.path != path);
        for planted in self.planted.iter_mut().filter(|it| it.path == path) {
            planted.state = State::Deleted;
        }
    }

    /// Moves a file that has not moved yet.
    pub(super) fn move_file(&mut self) {
        let has_moved =
            |path: &str| self.planted.iter().any(|it| it.path == path && it.moved_from.is_some());
        let present = self.planted.iter().filter(|it| it.state == State::Present);
        let files =
            present.map(|it| &it.path).filter(|it| self.ids.contains_key(*it) && !has_moved(it));
        let Some(from) = files.choose(&mut self.random).cloned() else { return };
        let folders = FOLDERS.into_iter().filter(|folder| *folder != SCALES);
        let folder = folders.choose(&mut self.random).unwrap();
        let route = *[Route::Command, Route::S3, Route::WebDav].choose(&mut self.random).unwrap();
        self.move_to(&from, folder, route);
    }

    fn move_to(&mut self, from: &str, folder: &str, route: Route) {
        let to = self.new_file(folder);
        let source = self.spelled(from);
        let target = self.spelled(&to);
        eprintln!("  move {from} to {to} by {route:?}");
        match route {
            Route::Command => drop(self.home.does(&format!("file mv {source} {target}"))),
            // A drive spells each folder in one way.
            Route::S3 => self.home.move_by_s3(&self.drive, &decomposed(from), &decomposed(&to)),
            Route::WebDav => self.home.move_by_webdav(&self.drive, &source, &target),
        }
        self.ids.insert(to.clone(), self.ids[from].clone());
        let content = self.content(from);
        content.path = to;
        content.moved_from = Some(from.into());
        self.note_deletion(from);
        self.note_witnesses();
    }

    pub(super) fn take_snapshot(&mut self) {
        let name = format!("snapshot{}", self.snapshots.len());
        self.does(format!("file snapshot take / {name}"));
        self.snapshots.push(name);
    }

    /// Makes photos inaccessible to `ELDER` by every method, after generating thumbnails and taking a snapshot.
    pub(super) fn hide_photos(&mut self, route: Route) {
        self.does(format!("grant {ELDER} sys/get|list|put --prefix /photos"));
        self.rules.grants.push((ELDER.into(), "/photos"));
        self.home.file(&format!("{HIDDEN}/keep"), "settles the spelling");
        let photos =
            ["/photos", "/photos", "/photos", HIDDEN].map(|folder| self.plant_file(folder));
        for path in photos.iter().map(|path| self.spelled(path)) {
            self.home.does(&format!("ops call query:media.thumbnail.v1 {}", json!({"path": path})));
        }
        self.take_snapshot();
        self.does(format!("private add {HIDDEN} local drive"));
        self.rules.private.insert(HIDDEN);
        self.move_to(&photos[0], HIDDEN, route);
        self.move_to(&photos[1], HIDDEN, Route::S3);
        self.destroy(&photos[2]);
        let late = self.new_path(HIDDEN);
        self.from_a_mac.insert(late.clone());
        self.plant_file_at(&late);
    }
}
