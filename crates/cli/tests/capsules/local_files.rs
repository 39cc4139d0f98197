//! How `file get` and `restore --path` write local files.

use althing_harness::{House, Ran};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    os::unix::fs::MetadataExt as _,
    time::{Duration, UNIX_EPOCH},
};

/// Legal in the realm. No Linux file system holds the last one.
fn names() -> [String; 8] {
    ["10:30.txt", "what?", "-rf", "a b ", "Ünï", "$(x)", &"n".repeat(255), &"語".repeat(90)]
        .map(str::to_owned)
}

const SECONDS: [i64; 5] = [-2_000_000_000, -1, 0, 1_262_347_200, 4_200_000_000];

fn run(house: &House, args: &[&str]) -> Ran {
    house.user.command(args).current_dir(house.user.path("")).output().unwrap().into()
}

#[test]
fn every_file_of_a_hostile_tree_comes_back_equal_or_is_named() {
    for seed in 0..2 {
        let mut random = StdRng::seed_from_u64(seed);
        let house = House::new();
        house.says("key recovery --out words");
        let names = names();
        let mut tree = BTreeMap::new();
        for (n, name) in names.iter().chain(&names).enumerate() {
            let folder = names.choose(&mut random).filter(|_| random.random_bool(0.5));
            let path =
                format!("/t/{n}/{}{name}", folder.map(|it| format!("{it}/")).unwrap_or_default());
            let seconds = *SECONDS.choose(&mut random).unwrap();
            house.user.write("source", &path);
            let time = format!("mtime={seconds}");
            assert_eq!(
                run(&house, &["file", "put", "source", &path, "--meta", &time]).code,
                0,
                "{path}"
            );
            tree.insert(path, seconds);
        }
        house.says("backup usb/");

        for (to, line) in
            [("a", "restore usb/ --words words --path /t --to a"), ("b", "file get /t b/")]
        {
            let ran = house.run(line);
            assert_ne!(ran.code, 0, "{ran:?}");
            for (path, seconds) in &tree {
                let file = house.user.path(&format!("{to}{path}"));
                if path.contains('語') {
                    assert!(
                        ran.err.contains(path.as_str()),
                        "seed {seed}, {line}: {path} is not named: {ran:?}"
                    );
                } else {
                    assert_eq!(fs::read_to_string(&file).unwrap(), *path, "seed {seed}, {line}");
                    assert_eq!(
                        file.metadata().unwrap().mtime(),
                        *seconds,
                        "seed {seed}, {line}: {path}"
                    );
                }
            }
        }
    }
}

#[test]
fn a_paper_keeps_its_time_and_a_newer_edit_is_not_replaced_unasked() {
    let house = House::new();
    house.user.write("paper.txt", "of 1965");
    let file = File::options().write(true).open(house.user.path("paper.txt")).unwrap();
    file.set_modified(UNIX_EPOCH - Duration::from_secs(150_000_000)).unwrap();
    house.says("file put paper.txt /");
    for _ in 0..2 {
        house.says("file get /paper.txt copy.txt");
    }
    assert_eq!(house.user.path("copy.txt").metadata().unwrap().mtime(), -150_000_000);

    house.user.write("copy.txt", "an edit");
    house.ends("file get /paper.txt copy.txt", 2, "is newer");
    assert_eq!(house.read("copy.txt"), b"an edit");
    house.says("file get /paper.txt copy.txt --yes");
    assert_eq!(house.read("copy.txt"), b"of 1965");
}
