//! Tests that rclone finishes over WebDAV when the member behind the realm's name goes silent.

use super::{super::MAY_FAIL, Background, Host};
use althing_harness::{Network, network::address, until_within};
use althing_testing::{PATIENCE, checkout};
use std::{
    fs::{self, File},
    process::Command,
};

const GUIDE: &str = "docs/guides/files/drive.md";
/// The options that the guide recommends.
const OPTIONS: &str = "--timeout 10s --contimeout 5s";
const FILES: usize = 16;
/// One second of the upload.
const FILE_BYTES: usize = 100 << 10;

/// Starts a slow upload of the folder `papers`. It resolves the name with Avahi, and trusts only the realm's authority.
fn start_upload(laptop: &Host, member: &Host) -> Background {
    member.does("token new ann --role household --out ann");
    let made = member.json("--token-file ann password new laptop");
    let [url, password] = ["url", "password"].map(|field| made[field].as_str().unwrap());
    assert_eq!(url, "https://home.local:3000/dav/");
    laptop.user.write("althing.crt", &member.does("address certificate"));
    laptop.user.write("resolver.sh", include_str!("resolver.sh"));
    let remote =
        format!("house webdav url={url} vendor=owncloud user=ann pass={password} --obscure");
    let configured =
        laptop.other("rclone", &format!("--config rclone.conf config create {remote}"));
    assert!(configured.status.success(), "{configured:?}");

    let mut command = Command::new("unshare");
    command
        .args(["--mount", "--pid", "--fork", "--kill-child", "sh", "resolver.sh"])
        .arg(checkout().join("target/tools/avahi"))
        .args(["rclone", "copy", "papers", "house:papers", "--config=rclone.conf"])
        .args(["--ca-cert=althing.crt", "--verbose", "--transfers=1", "--bwlimit=100k"])
        .args(OPTIONS.split(' '))
        .env("NO_PROXY", "*");
    let log = File::create(laptop.user.path("log")).unwrap();
    let mut command = laptop.network.inside(laptop.place, command);
    Background(command.current_dir(laptop.user.path("")).stderr(log).spawn().unwrap())
}

#[test]
fn rclone_finishes_although_its_host_goes_silent() {
    assert!(fs::read_to_string(checkout().join(GUIDE)).unwrap().contains(OPTIONS));
    let network = Network::of(4);
    let members = [0, 1, 2].map(|place| Host::new(&network, place));
    let laptop = Host::new(&network, 3);
    let [one, two, three] = &members;
    let _nodes = [one.found(), two.join(one), three.join(one)];
    one.until_it_says("status", MAY_FAIL);
    let content = |number: usize| format!("{number:04}").repeat(FILE_BYTES / 4);
    for number in 0..FILES {
        laptop.user.write(&format!("papers/{number}"), &content(number));
    }

    let mut rclone = start_upload(&laptop, one);
    let log = || fs::read_to_string(laptop.user.path("log")).unwrap();
    let copied = || log().matches("Copied").count();
    let in_use = until_within(PATIENCE, || {
        assert!(rclone.0.try_wait().unwrap().is_none(), "{}", log());
        let sockets =
            String::from_utf8(laptop.other("ss", "-tn state established").stdout).unwrap();
        let place = (0..3).find(|place| sockets.contains(&format!("{}:3000", address(*place))));
        place.filter(|_| copied() > 0).ok_or_else(log)
    });
    network.cut(in_use);
    assert!(copied() < FILES - 1, "the upload ended before the cut");

    let status = until_within(PATIENCE * 2, || rclone.0.try_wait().unwrap().ok_or_else(log));
    assert!(status.success(), "{}", log());
    let survivor = &members[(in_use + 1) % 3];
    for number in 0..FILES {
        assert!(
            survivor.does(&format!("file get /papers/{number}")) == content(number),
            "{number}"
        );
    }
}
