//! The archive of 5662a800: an authority, MQTT devices, photos and guests.

use super::archive::{by, restored, unpacked, wait_for_switch, with_broker};
use althing_harness::{
    House, User,
    mosquitto::{Mosquitto, Witness},
    network::address,
};
use std::{fs, process::Command};

const ARCHIVE: &str = "5662a800/data.tar.gz";
/// 48° 51′, as encoded in the Exif data of `camera.jpg`.
const LATITUDE: &[u8] = b"\0\0\0\x30\0\0\0\x01\0\0\0\x33\0\0\0\x01";

/// Queues a message for the MQTT session of the archived node.
async fn queue_a_leak(user: &User, broker: &Mosquitto) {
    let session = fs::read_to_string(user.path("expected/client-id")).unwrap();
    let mut subscribe = broker.client("mosquitto_sub");
    subscribe.args(["-c", "-i", session.trim(), "-q", "1", "-t", "leak", "-t", "bell", "-E"]);
    assert!(subscribe.status().await.unwrap().success());
    broker.publish("leak", &["-m", "ON"]).await;
}

async fn check_automations(house: &House, broker: &Mosquitto, witness: &Witness) {
    witness.sees("valve/set", "OFF").await;
    assert!(house.says("automation show leak").contains("2027-01-01T11:48:46"), "its old history");
    broker.publish("bell", &["-m", "single"]).await;
    house.soon("kv get /bell", "rang");
}

fn check_authority(house: &House) {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--show-error", "--fail", "--noproxy", "*"]);
    curl.arg("--cacert").arg(house.user.path("expected/authority.crt"));
    curl.args(["--resolve", &format!("attic.local:3000:{}", address(0))]);
    curl.arg("https://attic.local:3000/healthz");
    althing_harness::until("the node has a certificate of the old authority", || {
        curl.output().unwrap().status.success().then_some(())
    });
}

fn check_titles(house: &House) {
    let titles = house.says("ops call query:title.list.v1");
    for title in ["Waschküche", "Вода", "おばあちゃん"] {
        assert!(titles.contains(title), "{title}: {titles}");
    }
}

fn check_photos(house: &House) {
    for (day, photo) in
        [("2019-07-01", "camera.jpg"), ("2008-01-10", "takeout.jpg"), ("1965-06-01", "scan.jpg")]
    {
        house.soon(&format!("media list /photos --taken {day}"), photo);
    }
    let thumbnail = house.bytes("media thumbnail /photos/scan.jpg");
    assert_eq!(thumbnail, house.read("expected/thumbnail.jpg"));
}

fn check_access(house: &House) {
    for guest in ["gran", "uncle", "link"] {
        let photo = house.bytes(&by(guest, "file get /photos/camera.jpg"));
        let has_position = photo.windows(LATITUDE.len()).any(|bytes| bytes == LATITUDE);
        assert_eq!(has_position, guest == "uncle", "{guest}");
    }
    house.ends(&by("uncle", "file get /photos/scan.jpg"), 4, "");
    house.ends(&by("ben", "file undelete /album --snapshot before"), 3, "nothing here");

    house.says("file rm /photos/takeout.jpg");
    let trash = "file list /photos --deleted";
    assert!(house.says(trash).contains("takeout.jpg"));
    assert!(!house.run(&by("link", trash)).out.contains("takeout.jpg"));
}

fn check_everything(user: User) {
    with_broker(async move |broker| {
        queue_a_leak(&user, &broker).await;
        let witness = broker.witness().await;
        let mut node = user.start(&["up", "--listen", "0.0.0.0:3000"]);
        node.line();
        wait_for_switch(&user);
        let house = House::with_node(user, node);
        check_automations(&house, &broker, &witness).await;
        check_authority(&house);
        check_titles(&house);
        check_photos(&house);
        check_access(&house);
        assert_eq!(house.says("file get /shout/a.txt"), "TEA");
        assert_eq!(house.says("file get /shout/a.txt --raw"), "tea");
        assert_eq!(house.json("log verify")["agrees"], true);
    });
}

#[test]
fn data_opens_whole() {
    check_everything(unpacked(ARCHIVE));
}

#[test]
fn backup_restores() {
    check_everything(restored(ARCHIVE));
}
