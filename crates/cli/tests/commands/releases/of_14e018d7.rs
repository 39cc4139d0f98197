//! The archive of 14e018d7: a safe state, device passwords, a link, hidden photos, an app and a migrated contract.

use super::archive::{by, read_json, restored, unpacked, wait_for_switch, with_broker};
use althing_harness::{
    House, User,
    mosquitto::Mosquitto,
    web::{Url, WebClient},
};
use althing_testing::until;
use data_encoding::BASE64;
use serde_json::json;

const ARCHIVE: &str = "14e018d7/data.tar.gz";
const LETTER: &str = "/dav/papers/letter.txt";
const SEND_PHOTO: &str = "PUT /dav/camera/ann/pixel/sent.jpg";

fn web_client(house: &House) -> WebClient {
    WebClient::of(Url::parse(&house.url).host.parse().unwrap())
}

/// A WebDAV client with the password of one of Ann's devices.
fn device(house: &House, name: &str) -> WebClient {
    let made = read_json(&house.user, &format!("tokens/{name}.json"));
    let credentials = format!("ann:{}", made["password"].as_str().unwrap());
    let authorization = format!("Basic {}", BASE64.encode(credentials.as_bytes()));
    web_client(house).with("authorization", &authorization)
}

async fn check_heater(house: &House, broker: &Mosquitto) {
    assert_eq!(house.json("device show heater/power")["safe"], "off");
    let witness = broker.witness().await;
    for (degrees, command) in [("17", "ON"), ("25", "OFF")] {
        // The sensor repeats its value, since the node may not have subscribed yet.
        until(command, async || {
            broker.publish("room", &["-m", degrees]).await;
            witness.all("heater/set").last().is_some_and(|last| last == command)
        })
        .await;
        broker.publish("heater", &["-m", command]).await;
    }
}

fn check_deleted_photo_stays_out(house: &House) {
    house.ends(&by("ann", "file put expected/sent.jpg /camera/ann/pixel/"), 0, "left out 1 file");
    house.ends(&by("ann", "file list /camera/ann/pixel"), 0, "no files");
}

fn check_link(house: &House) {
    assert_eq!(house.says(&by("gran", "file get /photos/alps/notes.txt")), "What a view");
    house.says("file get /photos/summer/other.txt");
    house.ends(&by("gran", "file get /photos/summer/other.txt"), 4, "only lets you view");
}

fn check_hidden_photo(house: &House) {
    let secret = house.bytes(&by("ann", "file get /home/ann/secret.jpg"));
    assert_eq!(secret, house.read("expected/secret.jpg"));
    house.says(&by("ann", "file get /home/ann/secret.jpg.xmp"));
    // The overwritten version is in the trash under the photo's first name.
    house.ends(&by("ann", "file list -r / --deleted"), 0, "/photos/draft.jpg");

    let files = house.says(&by("ben", "file list -r /"));
    assert!(files.contains("tied.jpg") && !files.contains("secret"), "{files}");
    house.ends(&by("ben", "file get /home/ann/secret.jpg"), 4, "");
    house.ends(&by("ben", "file list -r / --deleted"), 0, "no deleted or replaced files");
    house.ends(&by("ben", "file undelete /photos/draft.jpg"), 3, "nothing here");
}

fn check_companion_follows(house: &House) {
    house.says(&by("ann", "file mv /photos/tied.jpg /home/ann/"));
    house.says(&by("ann", "file get /home/ann/tied.jpg.xmp"));
    house.ends("file get /photos/tied.jpg.xmp", 3, "");
}

fn check_app(house: &House) {
    let message = || serde_json::from_str(&house.says("kv get /apps/pinboard/message")).ok();
    assert_eq!(message(), Some(json!({"text": "Ding", "by": "porch"})));
    let hook = String::from_utf8(house.read("tokens/hook")).unwrap();
    let sender = web_client(house).with("content-type", "application/x-www-form-urlencoded");
    let answer = althing_harness::until("the app is compiled", || {
        Some(sender.send(&format!("POST {hook}"), "text=Dong")).filter(|it| it.status != 503)
    });
    assert_eq!(answer.json(), json!({"text": "Dong", "by": "porch"}));
}

fn check_contract(house: &House) {
    house.ends("program keys prices", 0, "price  150");
    house.ends("rollback prices", 5, "migrated to version 0.2.0");
}

/// Checks all that a restore keeps too, after `check_passwords`.
fn check_everything(user: User, check_passwords: fn(&House)) {
    with_broker(async move |broker| {
        let house = House::of(user, &[]);
        wait_for_switch(&house.user);
        check_passwords(&house);
        check_heater(&house, &broker).await;
        check_deleted_photo_stays_out(&house);
        check_link(&house);
        check_hidden_photo(&house);
        check_companion_follows(&house);
        check_app(&house);
        check_contract(&house);
        assert_eq!(house.json("log verify")["agrees"], true);
    });
}

#[test]
fn data_opens_whole() {
    check_everything(unpacked(ARCHIVE), |house| {
        assert_eq!(device(house, "laptop").get(LETTER).ok(), "Dear tenant");
        let sent = device(house, "pixel").send(SEND_PHOTO, house.read("expected/sent.jpg"));
        assert!((200..300).contains(&sent.status), "{}: {}", sent.status, sent.text());
    });
}

#[test]
fn a_used_password_becomes_a_device_that_outlives_the_first_token() {
    let user = unpacked(ARCHIVE);
    with_broker(async move |_| {
        let house = House::of(user, &[]);
        wait_for_switch(&house.user);
        assert_eq!(device(&house, "laptop").get(LETTER).ok(), "Dear tenant");
        house.json(&by("ann", "person add-device tablet --out tokens/tablet.token"));
        let people = house.json(&by("tablet", "person list"));
        let first = people["people"][0]["key"].as_str().unwrap();
        house.json(&by("tablet", &format!("person sign-out {first}")));

        house.ends(&by("ann", "file get /papers/letter.txt"), 4, "token");
        assert_eq!(house.says(&by("tablet", "file get /papers/letter.txt")), "Dear tenant");
        assert_eq!(device(&house, "laptop").get(LETTER).ok(), "Dear tenant");
        device(&house, "pixel").get("/dav/camera/ann/pixel/").has_status(401);
        assert_eq!(house.json("log verify")["agrees"], true);
    });
}

#[test]
fn backup_restores_and_ends_the_passwords() {
    check_everything(restored(ARCHIVE), |house| {
        device(house, "laptop").get(LETTER).has_status(401);
        device(house, "pixel").send(SEND_PHOTO, house.read("expected/sent.jpg")).has_status(403);
        assert_eq!(house.says(&by("ann", "file get /papers/letter.txt")), "Dear tenant");
    });
}
