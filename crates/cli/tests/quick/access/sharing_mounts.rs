//! Tests that a link into a mount never shows anything but what was shared.

use super::{Home, until};

fn home_with_datasets(paths: &[&str]) -> Home {
    let home = Home::new();
    home.user.deploy("zfs");
    home.does("zfs list --yes");
    paths.iter().for_each(|path| home.file(path, path));
    home
}

#[test]
fn link_follows_a_mounted_file_until_it_is_replaced() {
    let mut home = home_with_datasets(&["/zfs/photos/image"]);
    home.share_with_guests("/zfs/photos/image");
    home.guests_see(&["/zfs/photos/image"]);
    home.file("/zfs/photos/image", "/zfs/photos/image");
    home.does("file mv /zfs/photos/image /zfs/album/image");
    home.file("/zfs/photos/image", "somebody else's");
    home.restart();
    home.guests_see(&["/zfs/album/image"]);
    home.file("/zfs/album/image/below", "somebody else's");
    home.guests_see(&[]);
    home.does("file rm /zfs/album/image/below; zfs snapshot album@shared");
    home.guests_see(&["/zfs/album/image"]);
    home.file("/zfs/album/image", "somebody else's");
    home.guests_see(&[]);
    home.does("zfs rollback album@shared --yes");
    home.guests_see(&[]);
}

#[test]
fn link_follows_a_mounted_folder_until_it_is_deleted() {
    let home = home_with_datasets(&["/zfs/photos/party/a"]);
    home.share_with_guests("/zfs/photos/party");
    home.guests_see(&["/zfs/photos/party/a"]);
    home.file("/zfs/photos/party/a", "edited");
    home.does("file mv /zfs/photos/party /zfs/photos/fest");
    home.file("/zfs/photos/party/a", "a new folder of the old name");
    home.file("/zfs/photos/fest/b", "added later");
    home.does("file rm /zfs/photos/fest/a");
    home.guests_see(&["/zfs/photos/fest/b"]);
    home.does("file rm /zfs/photos/fest/b");
    home.file("/zfs/photos/fest/b", "a new folder of the old name");
    home.guests_see(&[]);
}

#[test]
fn link_shows_no_namesake_from_a_snapshot() {
    let home = home_with_datasets(&["/zfs/photos/party/a", "/zfs/clinic/party/a"]);
    home.does("zfs snapshot photos@old; zfs snapshot clinic@old; file rm /zfs/photos/party/a");
    home.refuses("share new /zfs", "cannot show snapshots");
    home.refuses("share new /zfs/photos@old/party", "cannot show snapshots");
    home.file("/zfs/photos/party/a", "shared");
    home.does("share new /zfs/photos/party/a --out single");
    home.share_with_guests("/zfs/photos/party");
    until("both links and both tokens are bound without a write", || {
        let records = home.does("kv list /.althing/nodes/links/");
        (records.matches("/.althing/nodes/links/").count() == 4).then_some(())
    });
    home.guests_see(&["/zfs/photos/party/a"]);
    assert!(home.can_open("single", "/zfs/photos/party/a"));
    for replacement in [
        "zfs rollback photos@old --yes",
        "zfs destroy photos --recursive --yes; zfs clone clinic@old photos",
    ] {
        home.does(replacement);
        home.guests_see(&[]);
        assert!(!home.can_open("single", "/zfs/photos/party/a"));
    }
}
