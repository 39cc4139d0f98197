//! Tests `entry` and `sidecar`, and that other commands skip metadata and sidecar keys.

use althing_harness::House;

#[test]
fn sidecars_are_namespaced_by_writer() {
    let house = House::new();
    house.put("/r/a", "one");
    let bytes = house.random("large", 1_200_000);
    house.says("sidecar put /r/a back @large");
    let entry = house.json("entry show /r/a");
    assert_eq!(house.bytes(&format!("sidecar get {} back", entry["id"].as_str().unwrap())), bytes);
    house.says("sidecar put /r/a ../odd/ name");
    assert_eq!(house.says("sidecar get /r/a ../odd/"), "name");
    house.ends("sidecar get /r/a front", 3, "althing sidecar list");

    house.user.write("ann", house.json("token new ann")["token"].as_str().unwrap());
    house.says("grant ann sys/* --prefix /r");
    house.says("sidecar put /r/a back other --token-file ann");
    let writer = entry["sidecars"][0]["writer"].as_str().unwrap();
    house.ends("sidecar get /r/a back", 2, writer);
    assert_eq!(house.bytes(&format!("sidecar get /r/a back --writer {writer}")), bytes);
}

#[test]
fn sidecar_keys_do_not_count_towards_the_list_limit() {
    let house = House::new();
    for line in ["kv put /r/a 1", "kv put /r/b 2", "sidecar put /r/a note paid"] {
        house.says(line);
    }
    assert_eq!(house.json("kv list /r/ --limit 2")["items"][1]["key"], "/r/b");
    house.ends("kv list /r/ --all", 0, "/note");
    house.ends("kv list /r/a/.vdfs/", 0, "/note");
}

#[test]
fn metadata_ingest_leaves_sidecar_keys_untouched() {
    let house = House::new();
    house.user.write("in/a", "one");
    house.user.write("in/b/.vdfs/entry", "one");
    house.ends("ingest in", 0, "the name .vdfs");
    assert!(!house.says("kv list --all").contains(".vdfs"));
    house.says(&format!("sidecar put /files{} note paid", house.user.path("in/a").display()));
    let before = house.says("kv list /files/ --all");
    house.says("ingest in");
    assert_eq!(house.says("kv list /files/ --all"), before);
}
