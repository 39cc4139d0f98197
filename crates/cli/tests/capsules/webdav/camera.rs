//! Tests a phone's backup, with rclone as its app.

use super::device::Device;
use crate::camera::{AS_ANN, photos, tidy, with_roll};
use althing_harness::House;
use serde_json::Value;
use std::{
    fs,
    process::{Command, ExitStatus},
};

struct Phone<'a> {
    house: &'a House,
    url: String,
    obscured_password: String,
}

impl<'a> Phone<'a> {
    /// Sets up one of Ann's phones, with the camera folder `/photos/cam`.
    fn new(house: &'a House, device: &str) -> Self {
        let made =
            house.json(&format!("{AS_ANN} password new {device} --camera /photos/cam --shared"));
        Self::with_password(house, &made)
    }

    fn with_password(house: &'a House, made: &Value) -> Self {
        let url = format!("{}/dav/photos/cam/", house.url);
        let phone = Self { house, url, obscured_password: String::new() };
        let obscure = format!("obscure {}", made["password"].as_str().unwrap());
        Self { obscured_password: phone.rclone(&obscure).trim().into(), ..phone }
    }

    /// Runs a command that must report no error, and returns all its output.
    #[track_caller]
    fn rclone(&self, line: &str) -> String {
        let (status, said) = self.try_rclone(line);
        assert!(status.success() && !said.contains("ERROR"), "rclone {line}: {said}");
        said
    }

    fn try_rclone(&self, line: &str) -> (ExitStatus, String) {
        let ran = Command::new("rclone")
            .args(line.split(' '))
            .args(["--config=", "--retries=1", "--low-level-retries=1"])
            .env("NO_PROXY", "*")
            .env("RCLONE_WEBDAV_URL", &self.url)
            .env("RCLONE_WEBDAV_USER", "ann")
            .env("RCLONE_WEBDAV_PASS", &self.obscured_password)
            .current_dir(self.house.user.path(""))
            .output()
            .expect("rclone must be installed");
        (ran.status, String::from_utf8([ran.stdout, ran.stderr].concat()).unwrap())
    }

    #[track_caller]
    fn has_nothing_to_do(&self, line: &str) {
        let said = self.rclone(&format!("{line} -v"));
        assert!(said.contains("nothing to transfer") && !said.contains("Deleted"), "{said}");
    }
}

#[test]
fn the_next_backup_neither_undoes_tidying_nor_deletes() {
    let house = with_roll();
    let phone = Phone::new(&house, "phone");
    phone.rclone("copy roll :webdav:");
    tidy(&house);
    phone.has_nothing_to_do("copy roll :webdav:");
    house.user.write("roll/new.jpg", "new");
    phone.rclone("copy roll :webdav: --ignore-times");
    assert_eq!(photos(&house), ["kept.jpg", "new.jpg"]);

    for name in ["roll/kept.jpg", "roll/hidden.jpg"] {
        fs::remove_file(house.user.path(name)).unwrap();
    }
    phone.rclone("sync roll :webdav:");
    phone.has_nothing_to_do("sync roll :webdav:");
    assert_eq!(photos(&house), ["kept.jpg", "new.jpg"]);

    let listing = phone.rclone("lsf -R --files-only :webdav:");
    for change in ["file mv /photos/cam /photos/2026", "camera add /photos/cam/2026"] {
        house.says(change);
        phone.has_nothing_to_do("sync roll :webdav:");
    }
    house.says("camera resend /photos/cam");
    assert_eq!(phone.rclone("lsf -R --files-only :webdav:"), listing);
}

#[test]
fn two_phones_may_use_one_name_and_upload_through_temporary_ones() {
    let house = with_roll();
    house.user.write("other/kept.jpg", "from the tablet");
    let phone = Phone::new(&house, "phone");
    let tablet = Phone::new(&house, "tablet");
    phone.rclone("copy roll :webdav:");
    tidy(&house);
    for (file, name) in [("other/kept.jpg", "kept.jpg"), ("roll/hidden.jpg", "again.jpg")] {
        tablet.rclone(&format!("copyto {file} :webdav:upload.part"));
        tablet.rclone(&format!("moveto :webdav:upload.part :webdav:{name}"));
    }
    assert_eq!(photos(&house), ["kept (2).jpg", "kept.jpg"]);
    phone.has_nothing_to_do("copy roll :webdav:");
    tablet.has_nothing_to_do("copy other :webdav:");
    assert_eq!(house.says("file get /photos/cam/kept.jpg"), "kept");

    house.says(&format!("{AS_ANN} password revoke tablet"));
    let listed = house.says("camera list");
    assert!(listed.contains("/phone") && !listed.contains("/tablet"), "{listed}");
}

#[test]
fn a_phone_that_compares_only_names_still_sends_its_photos() {
    let house = with_roll();
    let phone = Phone::new(&house, "phone");
    let tablet = Phone::new(&house, "tablet");
    phone.rclone("copy roll :webdav:");
    tidy(&house);
    assert_eq!(tablet.rclone("lsf --files-only :webdav:"), "");
    house.user.write("other/kept.jpg", "from the tablet");
    // For a single file, rclone asks for that name instead of a listing.
    tablet.rclone("copyto other/kept.jpg :webdav:kept.jpg --ignore-existing");
    assert_eq!(photos(&house), ["kept (2).jpg", "kept.jpg"]);
    assert_eq!(tablet.rclone("lsf --files-only :webdav:"), "kept.jpg\n");
    assert_eq!(tablet.rclone("cat :webdav:kept.jpg"), "from the tablet");
}

#[test]
fn a_new_phone_cannot_mistake_dot_files_for_a_restore() {
    let house = with_roll();
    let setup = format!("{AS_ANN} password new pixel --camera /photos/cam --shared");
    assert!(house.run(&setup).err.contains("to get photos back"));
    let made = house.json(&format!("{setup} --same-phone"));
    let phone = Device::signing_in(&house.user, "ann", made["password"].as_str().unwrap());
    house.put("/photos/cam/.nomedia", "");
    let reply = phone.send("GET /photos/cam/.nomedia", &[], "");
    assert!(reply.status == 403 && reply.body.contains("to restore photos"), "{}", reply.body);
    phone.does("PUT /photos/cam/a.jpg", &[], "photo");
    phone.does("GET /photos/cam/.nomedia", &[], "");
}

#[test]
fn a_computer_cannot_replace_or_clean_up_a_photo_of_the_same_name() {
    let house = with_roll();
    Phone::new(&house, "phone").rclone("copy roll :webdav:");
    tidy(&house);
    let laptop = house.json(&format!("{AS_ANN} password new laptop"));
    house.user.write("card/kept.jpg", "from the camera's card");
    let (status, said) = Phone::with_password(&house, &laptop).try_rclone("copy card :webdav:");
    assert!(!status.success() && said.contains("replaces no file"), "{said}");
    assert_eq!(photos(&house), ["kept.jpg"]);
    assert_eq!(house.says("file get /photos/cam/kept.jpg"), "kept");
}

#[test]
fn a_sync_leaves_an_empty_album() {
    let house = with_roll();
    let phone = Phone::new(&house, "phone");
    phone.rclone("copy roll :webdav:");
    let made = house.json(&format!("{AS_ANN} password new laptop"));
    let laptop = Device::signing_in(&house.user, "ann", made["password"].as_str().unwrap());
    laptop.does("MKCOL /photos/cam/Holiday/", &[], "");
    phone.rclone("sync roll :webdav:");
    assert_eq!(laptop.send("PROPFIND /photos/cam/Holiday/", &[], "").status, 207);
}

#[test]
fn a_new_phone_joins_the_folder_that_knows_what_was_hidden() {
    let house = with_roll();
    Phone::new(&house, "old").rclone("copy roll :webdav:");
    tidy(&house);
    house.says(&format!("{AS_ANN} password revoke old"));
    let set_up = |flags: &str| house.json(&format!("{AS_ANN} password new {flags}"));
    let made = set_up("new --camera --shared");
    assert_eq!(made["folder"], "/photos/cam");
    Phone::with_password(&house, &made).rclone("copy roll :webdav:");
    assert_eq!(photos(&house), ["kept.jpg"]);

    assert_eq!(set_up("work --camera")["folder"], "/camera/ann/work");
    set_up("tablet --camera /photos/tablet --shared");
    let line = format!("{AS_ANN} password new next --camera --shared");
    house.ends(&line, 5, "/photos/cam and /photos/tablet");
}
