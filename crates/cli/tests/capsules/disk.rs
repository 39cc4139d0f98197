//! Tests a capsule disk that is unmounted, replaced or too small.

use althing_harness::{House, User};
use std::{fs, os::unix::fs::symlink};

#[test]
fn empty_mount_point_rejects_writes_until_the_disk_is_accepted() {
    let user = User::new();
    user.says(&["init"]);
    let disk = user.path("disk");
    let away = user.path("away");
    fs::create_dir(&disk).unwrap();
    symlink(&disk, user.path("data/capsules")).unwrap();
    let house = House::of(user, &[]);
    house.put("/photo", "bytes");
    let user = house.stop();
    fs::rename(&disk, &away).unwrap();
    assert!(user.fails(&["doctor", "--accept-disk"]).2.contains("link to a missing folder"));
    fs::create_dir(&disk).unwrap();
    assert!(user.run(&["doctor"]).out.contains("capsules-disk"));

    let house = House::of(user, &[]);
    house.user.write("letter", "new");
    house.ends("doctor", 1, "Mount the disk");
    house.ends("file put letter /", 5, "mount the disk");
    assert!(!disk.join("chunks").exists());
    house.says("doctor --accept-disk");
    house.says("file put letter /");
    assert!(!house.user.run(&["doctor"]).out.contains("capsules-disk"));

    // Switch back to the old disk, which lacks the file written since.
    fs::remove_file(house.user.path("data/capsules")).unwrap();
    symlink(away, house.user.path("data/capsules")).unwrap();
    house.ends("doctor", 1, "capsules-disk");
}

#[test]
fn upload_larger_than_the_free_space_is_rejected_up_front() {
    let user = User::new();
    let disk = rustix::fs::statvfs(user.path("")).unwrap();
    let reserve = (disk.f_bavail * disk.f_frsize).saturating_sub(100 << 30);
    let house = House::of(user, &["--set", &format!("capsules.reserve_bytes={reserve}")]);
    fs::File::create(house.user.path("large.img")).unwrap().set_len(1_000 << 30).unwrap();
    let large = house.user.path("large.img").display().to_string();
    let (_, kind, said) = house.user.fails(&["file", "put", &large, "/"]);
    assert!(kind == "exhausted" && said.contains("1024000 MiB of files, with room for"), "{said}");
    assert!(!house.user.path("data/capsules/chunks").exists());
}
