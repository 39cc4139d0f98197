//! A model of what the owner wants of files, as `docs/guides/files/photos.md` and `trash.md` state it:
//!
//!  1. What I have hidden, others find nowhere: not in a folder, and not in the trash, in any version.
//!  2. What I have hidden, deleted or sorted does not return when I add the same photo again, and I am told.
//!  3. Any other put stores its file.
//!  4. Nobody's first upload of a photo is left out because of what somebody else did.
//!  5. Unhide puts a file back where it was, however I have edited or sorted it since.
//!  6. Restoring a folder gives what it held when it was deleted, and until then it is one entry in the trash.
//!  7. A file's history follows its renames.
//!  8. A copy is a file of its own. Hiding it takes nothing from the original.
//!  9. A copy followed by a delete is a move.
//! 10. An interrupted step on a folder is finished by running it again.

use super::house::{ANN, BEN, House, home, text};
use althing_protocol::Hash;
use althing_test_host::OWNER;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const ALBUMS: [&str; 3] = ["/photos/", "/photos/lake/", "/photos/lake/boat/"];
const SEEDS: u8 = 4;
const STEPS: u8 = 70;

#[derive(Clone, Copy, PartialEq)]
enum Step {
    Hid,
    Moved,
    Deleted,
}

#[derive(Clone)]
struct Photo {
    content: u8,
    /// Which upload it came from.
    upload: u8,
    /// Who has hidden it, and from which path.
    hidden: Option<(u8, String)>,
}

#[derive(Default)]
struct Model {
    photos: BTreeMap<String, Photo>,
    /// By person and content: their last step, and the upload that it was for.
    steps: BTreeMap<(u8, u8), (Step, u8)>,
}

impl Model {
    fn seen_by(&self, person: u8) -> impl Iterator<Item = (&String, &Photo)> {
        self.photos
            .iter()
            .filter(move |(_, it)| it.hidden.as_ref().is_none_or(|(by, _)| *by == person))
    }

    fn leaves_out(&self, person: u8, content: u8) -> bool {
        match self.steps.get(&(person, content)) {
            Some((Step::Moved, upload)) => self.seen_by(person).any(|(_, it)| it.upload == *upload),
            step => step.is_some(),
        }
    }

    /// Takes the photo from `path`.
    fn take(&mut self, person: u8, path: &str, step: Step) -> Photo {
        let photo = self.photos.remove(path).unwrap();
        self.steps.insert((person, photo.content), (step, photo.upload));
        photo
    }

    async fn add(&mut self, house: &House, person: u8, path: String, photo: Photo, once: bool) {
        let is_stored = house.put(person, &path, &format!("photo {}", photo.content), once).await;
        assert_eq!(is_stored, !(once && self.leaves_out(person, photo.content)), "{path}");
        self.photos.extend(is_stored.then_some((path, photo)));
    }

    async fn toggle_hiding(&mut self, house: &House, person: u8, path: &str) {
        if let Some((_, origin)) = self.photos[path].hidden.clone() {
            house.call(person, "action:vdfs.unhide.v1", json!({"path": path})).await;
            let photo = self.take(person, path, Step::Moved);
            self.photos.insert(origin, Photo { hidden: None, ..photo });
        } else {
            let to =
                text(&house.call(person, "action:vdfs.hide.v1", json!({"path": path})).await["to"]);
            let photo = self.take(person, path, Step::Hid);
            self.photos.insert(to, Photo { hidden: Some((person, path.into())), ..photo });
        }
    }

    async fn check(&self, house: &House) {
        for (person, other) in [(ANN, BEN), (BEN, ANN)] {
            let own = house.files(person).await;
            assert!(own.keys().eq(self.seen_by(person).map(|(path, _)| path)), "{own:#?}");
            let hidden = own.iter().filter(|(path, _)| self.photos[*path].hidden.is_some());
            let hidden = BTreeSet::from_iter(hidden.map(|(_, id)| id));
            let trash = house.call(other, "query:trash.list.v1", json!({"limit": 1_000})).await;
            let mut versions = trash["versions"].as_array().unwrap().iter();
            assert!(versions.all(|version| !hidden.contains(&text(&version["id"]))), "{trash}");
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn adding_hiding_sorting_and_deleting_follow_the_owners_rules() {
    for seed in 0..SEEDS {
        let (house, mut model) = (House::start().await, Model::default());
        for upload in 0..STEPS {
            let [person, verb, which, album, ..] = Hash::of(&[seed, upload]).0;
            let person = [ANN, BEN][usize::from(person % 2)];
            let fresh = format!("{}{upload}.jpg", ALBUMS[usize::from(album) % ALBUMS.len()]);
            let seen = Vec::from_iter(
                model.seen_by(person).map(|(path, it)| (path.clone(), it.hidden.is_some())),
            );
            let chosen = seen.get(usize::from(which) % seen.len().max(1));
            match (verb % 8, chosen) {
                (0 | 1, Some((path, _))) => model.toggle_hiding(&house, person, path).await,
                (2, Some((path, false))) => {
                    house
                        .call(
                            person,
                            "action:vdfs.move_files.v1",
                            json!({"from": path, "to": fresh}),
                        )
                        .await;
                    let photo = model.take(person, path, Step::Moved);
                    model.photos.insert(fresh, photo);
                }
                (3, Some((path, _))) => {
                    house.call(person, "action:capsule.remove.v1", json!({"path": path})).await;
                    model.take(person, path, Step::Deleted);
                }
                (verb, _) => {
                    let photo = Photo { content: which % 12, upload, hidden: None };
                    model.add(&house, person, fresh, photo, verb != 4).await;
                }
            }
            model.check(&house).await;
        }
    }
}

#[tokio::test]
async fn a_folder_that_becomes_a_camera_folder_leaves_out_what_was_hidden_before() {
    let house = House::start().await;
    for (path, content) in [("/photos/a.jpg", "from here"), ("/trip/a.jpg", "secret")] {
        house.put(ANN, path, content, true).await;
        house.call(ANN, "action:vdfs.hide.v1", json!({"path": path})).await;
    }
    let backup = format!("{}/phone", home(ANN));
    for folder in ["/photos", &backup] {
        house.call(ANN, "action:camera.add.v1", json!({"folder": folder})).await;
    }
    for content in ["from here", "secret"] {
        assert!(!house.put(ANN, "/photos/renamed.jpg", content, false).await);
    }
    assert!(house.put(ANN, &format!("{backup}/a.jpg"), "secret", false).await);
    assert!(house.put(BEN, "/photos/bens.jpg", "secret", false).await);
}

#[tokio::test]
async fn a_hidden_folder_returns_whole_and_a_taken_name_gets_a_number() {
    let house = House::start().await;
    for path in ["/trip/a.jpg", "/trip/day/b.jpg"] {
        house.put(ANN, path, path, false).await;
    }
    house.put(ANN, "/trip/empty/", "", false).await;
    house.in_steps(ANN, "action:vdfs.hide.v1", json!({"path": "/trip/"})).await;
    assert_eq!(house.paths(BEN).await, [""; 0]);
    house.put(BEN, "/trip/a.jpg", "another", false).await;

    let hidden = format!("{}/hidden/trip/", home(ANN));
    let stolen = house.node.call_as(BEN, "action:vdfs.unhide.v1", json!({"path": hidden})).await;
    assert!(stolen.is_err());
    house.in_steps(ANN, "action:vdfs.unhide.v1", json!({"path": hidden})).await;
    assert_eq!(
        house.paths(BEN).await,
        ["/trip/a (2).jpg", "/trip/a.jpg", "/trip/day/b.jpg", "/trip/empty/"]
    );
}

#[tokio::test]
async fn a_file_of_unknown_origin_stays_hidden() {
    let house = House::start().await;
    let [flat, sorted] = ["a.jpg", "trip/a.jpg"].map(|it| format!("{}/hidden/{it}", home(ANN)));
    for path in [&flat, &sorted] {
        house.put(ANN, path, path, false).await;
        let refused = house.node.call_as(ANN, "action:vdfs.unhide.v1", json!({"path": path})).await;
        assert!(refused.unwrap_err().message.contains("old folder is not known"));
    }
    let folder = json!({"path": format!("{}/hidden/trip/", home(ANN))});
    assert_eq!(
        house.call(ANN, "action:vdfs.unhide.v1", folder).await["failures"][0]["path"],
        sorted
    );
    assert_eq!(house.paths(ANN).await, [flat, sorted]);
}

#[tokio::test]
async fn a_file_returns_to_its_old_path_however_it_was_hidden_and_sorted_since() {
    let house = House::start().await;
    let origins = ["/a.jpg".to_owned(), format!("{}/phone/b.jpg", home(ANN))];
    let hidden = |name: &str| format!("{}/hidden/{name}", home(ANN));
    for origin in &origins {
        house.put(ANN, origin, origin, false).await;
        for (from, to) in [(origin.clone(), "first.jpg"), (hidden("first.jpg"), "trip/second.jpg")]
        {
            let input = json!({"from": from, "to": hidden(to)});
            house.call(ANN, "action:vdfs.move_files.v1", input).await;
        }
        house.call(ANN, "action:vdfs.unhide.v1", json!({"path": hidden("trip/second.jpg")})).await;
    }
    assert_eq!(house.paths(ANN).await, origins);
}

#[tokio::test]
async fn restoring_a_folder_gives_what_it_held_even_if_its_deletion_was_interrupted() {
    let house = House::start().await;
    for (name, content) in [("draft.txt", "first"), ("draft.txt", "second"), ("unwanted.txt", "x")]
    {
        house.put(ANN, &format!("/office/{name}"), content, false).await;
    }
    let rename = json!({"from": "/office/draft.txt", "to": "/office/letter.txt"});
    house.call(ANN, "action:vdfs.move_files.v1", rename).await;
    house.call(ANN, "action:capsule.remove.v1", json!({"path": "/office/unwanted.txt"})).await;
    for number in 0..150 {
        house.put(ANN, &format!("/office/bills/{number}"), "bill", false).await;
    }
    let held = house.paths(ANN).await;

    let office = json!({"path": "/office"});
    house.call(ANN, "action:folder.remove.v1", office.clone()).await;
    assert!((1..held.len()).contains(&house.paths(ANN).await.len()));
    house.in_steps(BEN, "action:folder.remove.v1", office.clone()).await;
    assert_eq!(house.paths(ANN).await, [""; 0]);

    let entries = house.call(ANN, "query:trash.list.v1", json!({"by_folder": true})).await;
    assert_eq!(entries["versions"], json!([]));
    assert_eq!(entries["folders"][0]["path"], "/office/");
    assert_eq!(entries["folders"][0]["files"], held.len());

    house.in_steps(ANN, "action:trash.undelete.v1", office).await;
    assert_eq!(house.paths(ANN).await, held);
    house.in_steps(ANN, "action:trash.undelete.v1", json!({"path": "/office", "all": true})).await;
    assert_eq!(house.paths(ANN).await.len(), held.len() + 1);
}

#[tokio::test]
async fn deleting_a_folder_keeps_newer_files_and_other_peoples_private_ones() {
    let house = House::start().await;
    let diary = format!("{}/diary", home(BEN));
    house.put(BEN, &diary, "private", false).await;
    house.put(OWNER, "/home/old", "agreed", false).await;
    let stat = house.call(ANN, "query:capsule.stat.v1", json!({"path": "/home/old"})).await;
    house.put(OWNER, "/home/new", "not agreed", false).await;
    let input = json!({"path": "/home", "up_to_revision": stat["capsule"]["revision"]});
    let step = house.call(ANN, "action:folder.remove.v1", input).await;
    assert_eq!(step["failures"][0]["path"], "/home/new");
    assert_eq!(house.paths(BEN).await, [diary.as_str(), "/home/new"]);
}

/// A document in the model of histories.
#[derive(Default)]
struct Document {
    /// How many earlier versions the trash has.
    versions: usize,
    is_hidden: bool,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_history_follows_its_file_through_renames_saves_and_copies_until_it_is_hidden() {
    for seed in 0..SEEDS {
        let (house, mut documents) = (House::start().await, BTreeMap::<String, Document>::new());
        for step in 0..STEPS {
            let [verb, which, album, ..] = Hash::of(&[seed, step]).0;
            let fresh = format!("{}{step}.txt", ALBUMS[usize::from(album) % ALBUMS.len()]);
            let shared = Vec::from_iter(documents.iter().filter(|(_, it)| !it.is_hidden));
            let Some(path) = shared.get(usize::from(which) % 4).map(|(path, _)| (*path).clone())
            else {
                house.put(BEN, &fresh, &fresh, false).await;
                documents.insert(fresh, Document::default());
                continue;
            };
            let mut document = documents.remove(&path).unwrap();
            let route = json!({"from": path, "to": fresh});
            match verb % 8 {
                0 => {
                    house.call(ANN, "action:vdfs.hide.v1", json!({"path": path})).await;
                    document.is_hidden = true;
                }
                1 | 2 => {
                    let operation = ["action:capsule.move.v1", "action:vdfs.move_files.v1"];
                    house.call(BEN, operation[usize::from(verb % 2)], route).await;
                    documents.insert(fresh, document);
                    continue;
                }
                3 => {
                    house.call(BEN, "action:capsule.copy.v1", route).await;
                    // While two files have the same capsule, whoever reads one may see its versions.
                    house.put(BEN, &fresh, &format!("copy {step}"), false).await;
                    house.put(BEN, &path, &fresh, false).await;
                    document.versions += 1;
                    documents.insert(fresh, Document { versions: 1, is_hidden: false });
                }
                4 => {
                    house.put(BEN, &fresh, &fresh, false).await;
                    house
                        .call(BEN, "action:capsule.move.v1", json!({"from": fresh, "to": path}))
                        .await;
                    document.versions += 1;
                }
                verb => {
                    if verb == 5 {
                        house.call(BEN, "action:capsule.remove.v1", json!({"path": path})).await;
                    }
                    house.put(BEN, &path, &fresh, false).await;
                    document.versions += 1;
                }
            }
            documents.insert(path, document);
            // Several steps may reach the trash together.
            if album % 3 == 0 {
                let shared = documents.iter().filter(|(_, it)| !it.is_hidden);
                let expected = shared.flat_map(|(path, it)| vec![path.clone(); it.versions]);
                assert_eq!(house.trash(BEN).await, Vec::from_iter(expected), "{seed} {step}");
            }
        }
    }
}

#[tokio::test]
async fn a_file_that_was_renamed_by_a_copy_and_a_delete_is_hidden_with_its_drafts() {
    let house = House::start().await;
    for content in ["uncropped", "cropped"] {
        house.put(BEN, "/a.jpg", content, false).await;
    }
    house.call(BEN, "action:capsule.copy.v1", json!({"from": "/a.jpg", "to": "/b.jpg"})).await;
    house.call(BEN, "action:capsule.remove.v1", json!({"path": "/a.jpg"})).await;
    house.put(BEN, "/b.jpg", "retouched", false).await;
    assert_eq!(house.trash(BEN).await, ["/a.jpg", "/a.jpg", "/b.jpg"]);
    let hidden =
        house.call(ANN, "action:vdfs.hide.v1", json!({"path": "/b.jpg"})).await["to"].take();
    assert_eq!(house.trash(BEN).await, [""; 0]);

    house.put(ANN, &text(&hidden), "edited while hidden", false).await;
    house.call(ANN, "action:vdfs.unhide.v1", json!({"path": hidden})).await;
    assert_eq!(house.paths(BEN).await, ["/b.jpg"]);
    assert_eq!(house.trash(BEN).await, [""; 0]);
}

#[tokio::test]
async fn hiding_a_folder_hides_what_was_deleted_in_it() {
    let house = House::start().await;
    for path in ["/other.jpg", "/trip/a.jpg", "/trip/blurred.jpg"] {
        house.put(ANN, path, path, false).await;
    }
    let copy = json!({"from": "/trip/blurred.jpg", "to": "/copy.jpg"});
    house.call(ANN, "action:capsule.copy.v1", copy).await;
    for path in ["/copy.jpg", "/other.jpg", "/trip/blurred.jpg"] {
        house.call(ANN, "action:capsule.remove.v1", json!({"path": path})).await;
    }
    house.in_steps(ANN, "action:vdfs.hide.v1", json!({"path": "/trip/"})).await;
    assert_eq!(house.trash(BEN).await, ["/other.jpg"]);
    assert_eq!(house.trash(ANN).await, ["/copy.jpg", "/other.jpg", "/trip/blurred.jpg"]);
}

#[tokio::test]
async fn a_hidden_version_is_restored_only_with_consent() {
    let house = House::start().await;
    for content in ["uncropped", "cropped"] {
        house.put(ANN, "/a.jpg", content, false).await;
    }
    house.call(ANN, "action:vdfs.hide.v1", json!({"path": "/a.jpg"})).await;
    let refused = house.call(ANN, "action:trash.undelete.v1", json!({"path": "/a.jpg"})).await;
    assert_eq!(refused["hidden_paths"], json!(["/a.jpg"]));
    assert_eq!(house.paths(BEN).await, [""; 0]);
    house.call(ANN, "action:trash.undelete.v1", json!({"path": "/a.jpg", "widen": true})).await;
    assert_eq!(house.paths(BEN).await, ["/a.jpg"]);
}

#[tokio::test]
async fn a_camera_folder_leaves_a_deleted_photo_out_only_for_its_sender_and_its_deleter() {
    let house = House::start().await;
    house.call(ANN, "action:camera.add.v1", json!({"folder": "/photos"})).await;
    house.put(OWNER, "/photos/a.jpg", "party", false).await;
    house.call(ANN, "action:capsule.remove.v1", json!({"path": "/photos/a.jpg"})).await;
    for (person, is_stored) in [(OWNER, false), (ANN, false), (BEN, true)] {
        assert_eq!(house.put(person, "/photos/b.jpg", "party", false).await, is_stored, "{person}");
    }
}

#[tokio::test]
async fn copying_a_folder_goes_in_steps_and_leaves_out_other_peoples_private_files() {
    let house = House::start().await;
    house.put(BEN, &format!("{}/diary", home(BEN)), "private", false).await;
    let names = Vec::from_iter((100..250).map(|number| format!("shared/{number}")));
    for name in &names {
        house.put(OWNER, &format!("/home/{name}"), name, false).await;
    }
    let input = json!({"from": "/home", "to": "/copy"});
    let first = house.call(ANN, "action:folder.copy.v1", input.clone()).await;
    assert!((1..names.len()).contains(&first["paths"].as_array().unwrap().len()));
    house.in_steps(ANN, "action:folder.copy.v1", input).await;
    let copies = house.paths(ANN).await.into_iter().filter(|path| path.starts_with("/copy/"));
    assert!(copies.eq(names.iter().map(|name| format!("/copy/{name}"))));
    assert_eq!(house.trash(ANN).await, [""; 0]);
}

#[tokio::test]
async fn copying_a_folder_keeps_a_replaced_version_whose_content_it_also_copies() {
    let house = House::start().await;
    let input = json!({"from": "/a", "to": "/b"});
    house.put(ANN, "/a/report", "first", false).await;
    house.in_steps(ANN, "action:folder.copy.v1", input.clone()).await;
    house.call(ANN, "action:capsule.move.v1", json!({"from": "/a/report", "to": "/a/old"})).await;
    house.put(ANN, "/a/report", "second", false).await;
    house.in_steps(ANN, "action:folder.copy.v1", input).await;
    assert_eq!(house.trash(ANN).await, ["/b/report"]);
}

#[tokio::test]
async fn the_original_of_an_edited_photo_does_not_return_once_that_is_hidden() {
    let house = House::start().await;
    for content in ["original", "cropped", "retouched"] {
        house.put(ANN, "/a.jpg", content, false).await;
    }
    house.call(ANN, "action:capsule.move.v1", json!({"from": "/a.jpg", "to": "/b.jpg"})).await;
    house.call(ANN, "action:vdfs.hide.v1", json!({"path": "/b.jpg"})).await;
    assert!(!house.put(ANN, "/a.jpg", "original", true).await);
    assert!(house.put(BEN, "/a.jpg", "original", true).await);
}

/// Release 0.1.2 named no original in an edited photo. Neither does a file that was edited before it was a photo.
#[tokio::test]
async fn the_oldest_version_stands_for_an_unnamed_original() {
    let house = House::start().await;
    for content in ["original", "cropped"] {
        house.put(ANN, "/scan", content, false).await;
    }
    house.call(ANN, "action:capsule.move.v1", json!({"from": "/scan", "to": "/a.jpg"})).await;
    house.call(ANN, "action:vdfs.hide.v1", json!({"path": "/a.jpg"})).await;
    assert!(!house.put(ANN, "/a.jpg", "original", true).await);
}

#[tokio::test]
async fn deleting_a_hidden_photo_that_came_back_under_another_name_hides_it_again() {
    let house = House::start().await;
    house.put(ANN, "/a.jpg", "secret", false).await;
    house.call(ANN, "action:vdfs.hide.v1", json!({"path": "/a.jpg"})).await;
    assert_eq!(house.trash(BEN).await, [""; 0]);
    house.put(ANN, "/b.jpg", "secret", false).await;
    house.call(ANN, "action:capsule.remove.v1", json!({"path": "/b.jpg"})).await;
    assert_eq!(house.trash(BEN).await, [""; 0]);
}
