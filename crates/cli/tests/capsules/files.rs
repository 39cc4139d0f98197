//! Tests uploading and downloading files and folders.

use althing_harness::{House, User};
use std::{fs, os::unix::fs::symlink};
use walkdir::WalkDir;

#[test]
fn file_round_trips_in_full_and_by_range() {
    let house = House::new();
    let bytes = house.random("a.bin", 3 << 20);
    house.says("file put a.bin in/ --type a/b --meta place=Vik=1");
    let capsule = &house.json("file stat /in/a.bin")["capsule"];
    assert!(capsule["content_type"] == "a/b" && capsule["metadata"]["place"] == "Vik=1");
    house.says(&format!("file get {} b.bin", capsule["id"].as_str().unwrap()));
    assert!(house.read("b.bin") == bytes);
    assert_eq!(house.bytes("file get /in/a.bin --range 5-9"), bytes[5..10]);
    assert_eq!(house.bytes("file get /in/a.bin --range -3"), bytes[bytes.len() - 3..]);
    house.ends("file get /in/a.bin --range 9-5", 2, "expected a range like");
    house.ends("file get /in/a.bin --range 9999999-", 2, "past the end");
    house.ends("file get /in/none", 3, "does not exist");
    house.ends("file put a.bin b.bin /in", 2, "end the path with a slash");
    house.ends("file put a.bin ./a.bin /in/", 2, "two files");
    assert_eq!(house.user.run_unheard(&["file", "get", "/in/a.bin"]).code, 0);
}

#[test]
fn media_type_is_sniffed_if_not_given() {
    let house = House::new();
    for (name, bytes, options, wanted) in [
        ("IMG_1", &b"\0\0\0\x18ftypheic\0\0\0\0"[..], "", "image/heic"),
        ("a.txt", b"RIFF\0\0\0\0WEBPVP8 ", "", "image/webp"),
        ("a.png", b"\xff\xd8\xff", "", "image/jpeg"),
        ("b.png", b"\xff\xd8\xff", "--type a/b", "a/b"),
        ("a.mp4", b"\0\0\0\x18ftypisom", "", "video/mp4"),
        ("a.cr2", b"II*\0\x10\0\0\0CR", "", "image/x-canon-cr2"),
    ] {
        fs::write(house.user.path(name), bytes).unwrap();
        house.says(format!("file put {name} / {options}").trim_end());
        let capsule = &house.json(&format!("file stat /{name}"))["capsule"];
        assert_eq!(capsule["content_type"], wanted, "{name}");
    }
}

#[test]
fn put_and_get_work_over_tls_with_a_token() {
    let user = User::new();
    let mut node = user.start(&["up", "--listen", "0.0.0.0:0"]);
    node.line();
    let house = House::with_node(user, node);
    let bytes = house.random("a", 2 << 20);
    house.says("token new far --role writer --prefix /in --out token");
    let far = format!("--token-file token --url {}", house.url.replace("http:", "https:"));
    house.says(&format!("{far} file put a /in/"));
    assert!(house.bytes(&format!("{far} file get /in/a")) == bytes);
    house.ends(&format!("{far} file put a /out/"), 4, "sys/put");
}

#[test]
fn a_folder_is_put_copied_moved_fetched_and_removed() {
    let house = House::new();
    let files = [("a/b", "1"), ("zero", ""), ("é +%?#", "2")];
    files.iter().for_each(|(name, text)| house.user.write(&format!("tree/{name}"), text));
    fs::create_dir(house.user.path("tree/empty")).unwrap();
    symlink("zero", house.user.path("tree/link")).unwrap();
    house.ends("file put tree /", 0, "skipped tree/link");
    house.says("file cp /tree /tree2");
    house.says("file mv /tree/ /t/");
    assert_eq!(house.paths("/t"), ["/t/a/b", "/t/empty/", "/t/zero", "/t/é +%?#"]);
    house.ends("file list /t --limit 1", 0, "there are more");
    house.says("file get /t out");
    for (name, text) in files {
        assert_eq!(house.read(&format!("out/{name}")), text.as_bytes());
    }
    assert!(house.user.path("out/empty").is_dir());

    house.put("/t/a/a/b", "3");
    house.ends("file mv /t/a/ /t/", 2, "would be replaced");
    house.ends("file rm /t", 2, "--recursive");
    house.ends("file rm /t -r", 2, "--yes");
    house.ends("file rm /t -r --dry-run", 0, "would remove 5");
    house.ends("file rm /t -r --yes", 0, "removed 5");
    assert_eq!(house.paths("/").len(), 4, "/tree2 stays");
}

#[test]
fn get_does_not_count_markers_of_non_empty_folders() {
    let house = House::new();
    for folder in ["tree/empty", "tree/full"] {
        fs::create_dir_all(house.user.path(folder)).unwrap();
    }
    house.says("file put tree /");
    house.put("/tree/full/a", "a");
    assert_eq!(house.paths("/tree"), ["/tree/empty/", "/tree/full/", "/tree/full/a"]);
    for (folder, out, count) in [("/tree/full", "a", 1), ("/tree/empty", "b", 0), ("/tree", "c", 2)]
    {
        assert_eq!(house.json(&format!("file get {folder} {out}"))["capsules"], count);
    }
    assert_eq!([house.read("a/a"), house.read("c/full/a")], [b"a", b"a"]);
    assert!(house.user.path("b").is_dir() && house.user.path("c/empty").is_dir());
}

#[test]
fn declared_size_over_the_limit_is_rejected_up_front() {
    let house = House::new();
    let folder = house.user.path("disks");
    fs::create_dir(&folder).unwrap();
    fs::File::create(folder.join("large.img")).unwrap().set_len(1_100 << 30).unwrap();
    house.ends("file put disks/large.img /images/", 2, "larger than 1 TiB");
    house.ends("ingest disks --contents", 1, "larger than 1 TiB");
    assert!(!house.user.path("data/capsules/chunks").exists());
}

#[test]
fn a_forgotten_slash_does_not_create_a_file_named_like_a_folder() {
    let house = House::new();
    house.user.write("a.pdf", "a");
    house.put("/docs/old.pdf", "old");
    house.put("/inbox/a.pdf", "a");
    for command in ["mv /inbox/a.pdf", "cp /inbox/a.pdf", "put a.pdf"] {
        house.ends(&format!("file {command} /docs"), 2, "end the path with a slash");
    }
    assert_eq!(house.paths("/"), ["/docs/old.pdf", "/inbox/a.pdf"]);
}

#[test]
fn move_validates_all_targets_first_and_does_not_overwrite_by_default() {
    let house = House::new();
    for (path, text) in [("/phone/1.jpg", "new"), ("/phone/2.jpg", "2"), ("/photos/1.jpg", "old")] {
        house.put(path, text);
    }
    house.says("kv put /note text");
    for paths in ["/phone /photos", "/phone/1.jpg /photos/", "/phone/2.jpg /photos/1.jpg"] {
        house.ends(&format!("file mv {paths}"), 5, "/photos/1.jpg: would be replaced");
    }
    house.ends("file mv /phone/2.jpg /note", 5, "/note");
    assert_eq!(house.paths("/"), ["/phone/1.jpg", "/phone/2.jpg", "/photos/1.jpg"]);
    assert_eq!(house.says("file get /photos/1.jpg") + &house.says("kv get /note"), "oldtext");
    house.says("file mv /phone /photos --replace");
    assert_eq!(house.says("file get /photos/1.jpg"), "new");
}

#[test]
fn getting_a_folder_reports_paths_that_cannot_be_written_locally() {
    let house = House::new();
    let paths = ["/f/a", "/f/a/b", "/f/a//b", "/f/link/c", "/f/last"];
    paths.iter().for_each(|path| house.put(path, path));
    house.user.write("outside/c", "mine");
    fs::create_dir(house.user.path("out")).unwrap();
    symlink("../outside", house.user.path("out/link")).unwrap();
    symlink("../outside/c", house.user.path("out/last")).unwrap();
    house.ends("file get /f out --yes", 5, "3 of 5 files");
    assert_eq!(house.read("out/a/b"), b"/f/a/b");
    assert_eq!(house.read("outside/c"), b"mine");
    for path in paths {
        assert_eq!(house.says(&format!("file get {path}")), path);
    }
}

#[test]
fn corruption_mid_download_is_reported_and_keeps_the_local_file() {
    let house = House::new();
    house.user.write("plain.yaml", "encryption: none");
    house.says("policy set / plain.yaml");
    let bytes = house.random("a", 10 << 20);
    house.says("file put a /a");
    house.says("file verify");
    let middle = &bytes[5 << 20..][..8];
    let mut chunks = WalkDir::new(house.user.path("data/capsules")).into_iter().flatten();
    let has_middle = |stored: Vec<u8>| stored.windows(8).any(|window| window == middle);
    let chunk = chunks.find(|chunk| fs::read(chunk.path()).is_ok_and(has_middle));
    fs::write(chunk.unwrap().path(), "rot").unwrap();

    house.user.write("out/a", "old");
    house.ends("file get /a out --yes", 10, "damaged");
    assert_eq!(house.read("out/a"), b"old");
    assert_eq!(fs::read_dir(house.user.path("out")).unwrap().count(), 1);
    house.ends("file get /a", 10, "damaged");
    house.ends("file verify", 1, "/a: ");
    house.ends("file status", 0, "1 capsule damaged");
    house.says("file rm /a --for-good");
    house.ends("file gc", 0, "MiB in");
}

#[test]
fn kv_and_ingest_leave_capsules_and_realm_keys_intact() {
    let house = House::new();
    house.user.write("tree/a", "");
    let tree = format!("/files{}", house.user.path("tree").display());
    let paths = ["a", "b"].map(|name| format!("{tree}/{name}"));
    paths.iter().for_each(|path| house.put(path, "abc"));
    house.ends("ingest tree --no-tag", 0, "holds a capsule");
    assert_eq!(house.paths("/"), paths);
    house.ends("ingest tree --no-tag --prefix /.althing/x", 2, "policies and keys");

    house.ends("kv list /files", 0, "(capsule, 3 B)");
    let mut watch = house.user.start_for_people(&["kv", "watch", &paths[0], "--from", "1"]);
    assert!(watch.text().contains("(capsule, 3 B)"));
    house.ends(&format!("kv get {tree}/a"), 2, "althing file get");
    house.says("kv del --prefix / --yes");
    assert!(house.paths("/").is_empty());
    house.ends("kv list /", 0, "/.althing/nodes/keys");
}

#[test]
fn warns_about_missing_raw_flag_and_misspelt_prefix() {
    let house = House::new();
    house.user.write("a.txt", "a");
    house.user.write("p.yaml", "transform: [{name: same, image: 'file://same.wasm'}]");
    let module = wat::parse_str(althing_transforms::identity::V0).unwrap();
    fs::write(house.user.path("same.wasm"), module).unwrap();
    for (line, note) in [
        ("file put a.txt /notes/a.txt", None),
        ("file get /notes copy", None),
        ("policy set /nots p.yaml", Some("there are no files below /nots/")),
        ("policy set /notes p.yaml", None),
        ("file get /notes copy", Some("--raw")),
        ("file get /notes copy --raw", None),
    ] {
        let ran = althing_harness::Ran::from(house.command(line).output().unwrap());
        let is_told = note.map_or(ran.err.is_empty(), |note| ran.err.contains(note));
        assert!(ran.code == 0 && is_told, "{line}: {ran:?}");
    }
}
