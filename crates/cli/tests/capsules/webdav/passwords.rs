//! Tests device passwords, and setting up a phone.

use super::device::Device;
use althing_harness::{Cluster, House, User};
use serde_json::{Value, json};

const DENIED: i32 = 4;

fn household() -> House {
    let house = House::new();
    house.says("token new ann --role household --out ann");
    house.says("token new ben --role household --out ben");
    house.put("/docs/a", "shared");
    house
}

fn device(user: &User, made: &Value) -> Device {
    Device::signing_in(user, made["user"].as_str().unwrap(), made["password"].as_str().unwrap())
}

fn status(device: &Device, request: &str) -> u16 {
    device.send(request, &[], "").status
}

#[track_caller]
fn refuses(house: &House, line: &str, reason: &str) {
    let ran = house.run(line);
    assert!(ran.code != 0 && ran.err.contains(reason), "{line}: {ran:?}");
}

#[test]
fn a_password_follows_the_rights_of_its_person() {
    let mut house = household();
    let made = house.json("--token-file ann password new laptop");
    assert_eq!(made["url"], format!("{}/dav/", house.url));
    house.says("realm-keys rotate");
    house.down();
    house.up(&[]);
    let password = made["password"].as_str().unwrap();
    let laptop =
        Device::signing_in(&house.user, r"PC\Ann", &password.to_uppercase().replace('-', ""));
    assert_eq!(laptop.does("GET /docs/a", &[], "").body, "shared");
    assert_eq!(status(&Device::signing_in(&house.user, "ben", password), "GET /docs/a"), 401);
    house.user.write("password", password);
    assert_ne!(house.run("--token-file password file get /docs/a -").code, 0);

    house.says("private add /docs ben");
    assert_eq!(status(&laptop, "GET /docs/a"), 404);
    house.says("private add /docs ann");
    laptop.does("PUT /docs/a", &[], "Ann's");
    let refused = laptop.send("MOVE /docs /open", &[], "").body;
    assert!(refused.contains("copy it there instead"), "{refused}");
    laptop.does("COPY /docs /open", &[], "");

    house.says("token revoke ann");
    house.says("token new ann --role household --out other-ann");
    assert_eq!(status(&laptop, "GET /docs/a"), 401);
    assert_eq!(house.json("password list")["passwords"], json!([]));
}

#[test]
fn only_its_holder_sees_an_empty_private_folder() {
    let house = household();
    house.says("private add /home/ben ben");
    let [ann, ben] = ["ann", "ben"].map(|name| {
        device(&house.user, &house.json(&format!("--token-file {name} password new laptop")))
    });
    assert!(ben.send("PROPFIND /home/", &[], "").body.contains("/dav/home/ben/"));
    assert_eq!(status(&ann, "PROPFIND /home/"), 404);
    ben.does("PUT /home/ben/diary", &[], "Ben's");
    assert_eq!(ben.send("PROPFIND /home/", &[], "").body.matches("/dav/home/ben/").count(), 1);
}

#[test]
fn members_manage_only_their_own_passwords_and_guests_have_none() {
    let house = household();
    let laptop = device(&house.user, &house.json("--token-file ann password new laptop"));
    assert_eq!(house.json("--token-file ben password list")["passwords"], json!([]));
    refuses(&house, "--token-file ben password revoke laptop --person ann", "no password");
    assert_eq!(status(&laptop, "GET /docs/a"), 200);
    assert_eq!(house.json("password list")["passwords"][0]["person"], "ann");
    refuses(&house, "password revoke tablet", "--person NAME");
    house.says("password revoke laptop --person ann");
    assert_eq!(status(&laptop, "GET /docs/a"), 401);

    house.says("token new gran --role guest --prefix /docs --out gran");
    house.ends("--token-file gran password new laptop", DENIED, "a guest");
}

#[test]
fn guesses_are_slowed_but_a_stale_device_locks_nobody_out() {
    let house = household();
    let stale = device(&house.user, &house.json("--token-file ann password new laptop"));
    let right = device(&house.user, &house.json("--token-file ann password new laptop"));
    for _ in 0..20 {
        assert_eq!(status(&stale, "GET /docs/a"), 401);
    }
    assert_eq!(status(&right, "GET /docs/a"), 200);
    let guess = |number: u32| Device::signing_in(&house.user, "ann", &number.to_string());
    assert!((0..20).any(|number| status(&guess(number), "GET /docs/a") == 429));
    let unseen = device(&house.user, &house.json("--token-file ben password new laptop"));
    assert_eq!(status(&unseen, "GET /docs/a"), 200);
    assert_eq!(status(&right, "GET /docs/a"), 200);
}

#[test]
fn a_members_phone_gets_a_private_folder_that_outlasts_its_password() {
    let house = household();
    let made = house.json("--token-file ann password new phone --camera");
    assert_eq!(made["url"], format!("{}/dav/camera/ann/phone/", house.url));
    assert_eq!(made["is_private"], true);
    let lost = device(&house.user, &made);
    lost.does("PUT /camera/ann/phone/a.jpg", &[], "photo");
    assert_eq!(status(&lost, "PROPFIND /docs/"), 403);
    assert_eq!(status(&lost, "PUT /camera/ann/a.jpg"), 403);
    assert_eq!(house.run("--token-file ben file get /camera/ann/phone/a.jpg -").code, DENIED);
    house.says("--token-file ann file mv /camera/ann/phone/a.jpg /camera/ann/sorted.jpg");

    let grants = house.says("grants");
    refuses(&house, "--token-file ann password new phone --camera", "another name");
    let again = "--token-file ann password new phone --same-phone";
    let phone = device(&house.user, &house.json(again));
    assert_eq!(house.says("grants"), grants);
    assert_eq!(status(&lost, "GET /docs/a"), 401);
    let listed = house.json("--token-file ann camera list");
    assert_eq!(listed["folders"][0]["clients"][0]["has_connected"], false);
    assert_eq!(status(&phone, "HEAD /camera/ann/phone/a.jpg"), 200);
    let mistyped = phone.send("PUT /camera/ann/fone/a.jpg", &[], "").body;
    assert!(mistyped.contains("/dav/camera/ann/phone/"), "{mistyped}");
    phone.does("PUT /camera/ann/phone/a.jpg", &[], "photo");
    assert_ne!(house.run("--token-file ann file get /camera/ann/phone/a.jpg -").code, 0);

    let clients = || house.json("--token-file ann camera list")["folders"][0]["clients"].clone();
    assert_eq!(clients().as_array().unwrap().len(), 1);
    refuses(&house, &format!("{again} --camera /camera/ann"), "keeps its folder");
    house.says("--token-file ann password revoke phone");
    assert_eq!(clients(), json!([]));

    refuses(&house, "--token-file ann password new phone --camera", "--same-phone");
    let phone = device(&house.user, &house.json(again));
    assert!(phone.send("PROPFIND /camera/ann/phone/", &[], "").body.contains("a.jpg"));
    refuses(&house, "--token-file ann camera remove /camera/ann/phone", "ann/phone sends");
    house.says("--token-file ann password revoke phone");
    house.says("--token-file ann camera remove /camera/ann/phone");
    refuses(&house, again, "no record");
}

#[test]
fn a_phone_is_refused_rather_than_shown_fewer_photos() {
    const SET_UP: &str = "--token-file ann password new phone --camera /cam --shared";
    let mut house = household();
    let phone = device(&house.user, &house.json(SET_UP));
    phone.does("PUT /cam/a.jpg", &[], "first");
    phone.does("PUT /cam/b.jpg", &[], "second");
    assert_eq!(phone.does("GET /cam/b.jpg", &[], "").body, "second");
    assert!(phone.send("GET /cam/a.jpg", &[], "").body.contains("a computer's password"));

    house.says("key recovery --out words");
    house.says("backup saved");
    phone.does("PUT /cam/c.jpg", &[], "not in the backup");
    house.down();
    house.says("restore saved --words words --yes");
    house.up(&[]);
    house.says("open --yes");
    let refused = phone.at(&house.user).send("PROPFIND /cam/", &[], "");
    assert!(refused.status == 403 && refused.body.contains("restored"), "{}", refused.body);
    house.soon("status", "ann/phone is paused");
    house.says("camera dismiss ann/phone");
    house.soon("camera list --json", r#""dismissed": true"#);
    assert_eq!(status(&phone.at(&house.user), "PROPFIND /cam/"), 403);
    house.soon("camera list --json", r#""dismissed": false"#);
    house.soon("status", "ann/phone is paused");
    let phone = device(&house.user, &house.json(&format!("{SET_UP} --same-phone")));
    assert!(phone.send("PROPFIND /cam/", &[], "").body.contains("a.jpg"));

    house.says("private add /cam ben");
    assert_eq!(status(&phone, "PROPFIND /cam/"), 403);
}

#[test]
fn a_restore_ends_passwords_and_says_who_has_access() {
    check_access_after("backup saved --unencrypted", "restore saved --yes");
}

#[test]
fn a_restore_of_a_snapshot_ends_passwords_too() {
    check_access_after("snapshot save saved", "snapshot restore saved --yes");
}

fn check_access_after(save: &str, restore: &str) {
    const REMINDER: &str = "is closed since it was restored";
    let mut house = household();
    let laptop = device(&house.user, &house.json("--token-file ann password new laptop"));
    house.says("share new /docs --out guest");
    house.says(save);
    house.down();
    let said = house.says(restore);
    assert!(said.contains("  ann\n  ben") && said.contains("1 shared link"), "{said}");
    house.up(&[]);
    house.soon("status", REMINDER);
    assert!(laptop.at(&house.user).send("GET /docs/a", &[], "").body.contains(REMINDER));
    house.ends("--token-file guest file get /docs/a", 5, REMINDER);
    house.says("open --yes");
    let refused = laptop.at(&house.user).send("GET /docs/a", &[], "");
    assert!(refused.status == 401 && refused.body.contains("restored"), "{}", refused.body);
    let desk = device(&house.user, &house.json("--token-file ann password new desk"));
    assert_eq!(status(&desk, "GET /docs/a"), 200);
    let listed = house.says("password list");
    assert!(listed.contains("desk") && !listed.contains("laptop"), "{listed}");
    house.says("log verify");
    assert!(!house.run("status").out.contains(REMINDER));
}

#[test]
fn setting_up_a_phone_takes_nothing_from_others() {
    let house = household();
    house.says("token new child --role household --prefix /home/child --out child");
    house.put("/camera/ann/from-ben.jpg", "Ben's");
    house.says("grant ann sys/get --prefix /camera/ben/phone");
    let grants = house.says("grants");
    for folder in ["/docs", "/home/ben", "/camera", "/camera/ben"] {
        let line = format!("--token-file ann password new phone --camera {folder}");
        house.ends(&line, DENIED, "only an owner");
    }
    refuses(&house, "--token-file ann password new phone --camera", "was not made private");
    refuses(&house, "--token-file ben password new phone --camera", "was not made private");
    house.ends("--token-file child password new phone --camera", DENIED, "you may not");
    assert_eq!(house.json("password list")["passwords"], json!([]));

    let shared = house.json("--token-file ann password new phone --camera --shared");
    assert_eq!(shared["folder"], "/photos/ann-phone");
    assert_eq!(shared["is_private"], false);
    assert_eq!(house.says("grants"), grants);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owners_password_works_and_ends_on_every_member() {
    let cluster = Cluster::of(2).await;
    let owner = &cluster.machines[0].user;
    let laptop = device(owner, &owner.json(&["password", "new", "laptop"]));
    let elsewhere = laptop.at(&cluster.machines[1].user);
    elsewhere.does("PUT /a", &[], "text");
    assert_eq!(laptop.does("GET /a", &[], "").body, "text");
    owner.says(&["password", "revoke", "laptop"]);
    assert_eq!(status(&elsewhere, "GET /a"), 401);
    assert_eq!(status(&laptop, "GET /a"), 401);
}
