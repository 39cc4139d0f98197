//! Shares files and a folder, moves them, and gives their old names to other files.

use super::{Run, State};
use rand::seq::SliceRandom;
use serde_json::json;

const ROLL: &str = "/albums/roll";
const TRIP: &str = "/albums/trip";
const RENAMED: &str = "/albums/zürich";
/// The folders that these steps use. None is ever private.
pub(super) const ALBUMS: [&str; 3] = [ROLL, TRIP, RENAMED];

/// How a guest gets access.
#[derive(Clone, Copy)]
pub(super) enum Sharing {
    Link,
    /// A token with the role `guest`, which is how released versions share.
    Token,
}

impl Run {
    pub(super) fn reuse_names(&mut self, sharing: Sharing) {
        let moved = format!("{ROLL}/moved.png");
        let deleted = format!("{ROLL}/deleted.png");
        let in_folder = format!("{TRIP}/image.png");
        let mut paths = [&moved, &deleted, &in_folder];
        paths.iter().for_each(|path| self.plant_file_at(path));
        let guest =
            self.token(&format!("--role guest --prefix {ROLL} --only {moved} --only {deleted}"));
        self.rules.share(&guest, &moved);
        self.rules.share(&guest, &deleted);
        self.share_folder(TRIP, sharing);
        self.note_witnesses();

        paths.shuffle(&mut self.random);
        for path in paths {
            if *path == moved {
                self.rename(path, &format!("{ROLL}/sorted/image.png"));
            } else if *path == deleted {
                self.remove(path);
            } else {
                self.rename(TRIP, RENAMED);
                self.plant_file(RENAMED);
            }
            self.plant_file_at(path);
        }
    }

    fn share_folder(&mut self, folder: &str, sharing: Sharing) {
        let guest = match sharing {
            Sharing::Token => self.token(&format!("--role guest --prefix {folder}")),
            Sharing::Link => {
                let name = "link".to_owned();
                let link = self.home.call("action:share.create.v1", json!({"folder": folder}));
                self.home.user.write(&name, link["token"].as_str().unwrap());
                self.credentials.insert(name.clone(), json!({"secret_key": link["token"]}));
                self.rules.people.insert(name.clone());
                name
            }
        };
        self.rules.share(&guest, folder);
    }

    /// Renames a file or a folder. Its links follow.
    fn rename(&mut self, from: &str, to: &str) {
        self.does(format!("file mv {from} {to}"));
        for planted in self.planted.iter_mut().filter(|it| it.state == State::Present) {
            if let Some(rest) = planted.path.strip_prefix(from) {
                let path = format!("{to}{rest}");
                self.ids.insert(path.clone(), self.ids[&planted.path].clone());
                planted.moved_from = Some(std::mem::replace(&mut planted.path, path));
            }
        }
        for link in self.rules.links.iter_mut().filter(|link| link.path == from) {
            link.path = to.into();
        }
    }
}
