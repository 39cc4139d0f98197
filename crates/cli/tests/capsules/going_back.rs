//! Going back to a backup on the same machine.

use althing_harness::House;

/// A house that went back to a backup from before Ben was revoked, `/new` was stored, and `/paper` was changed.
fn gone_back() -> House {
    let mut house = House::new();
    house.says("key recovery --out words");
    house.says("token new ben --role household --out ben");
    house.put("/paper", "first");
    house.says("backup usb/");
    house.says("token revoke ben");
    house.put("/paper", "second");
    house.random("photo", 1 << 20);
    house.says("file put photo /new");
    house.down();
    house.says("restore usb/ --words words --yes");
    house.up(&[]);
    house
}

#[test]
fn nobody_gets_in_until_the_owner_has_seen_who_would() {
    let mut house = gone_back();
    house.ends("--token-file ben file get /paper", 5, "althing open");
    house.ends("open", 2, "confirm with --yes");
    assert!(house.says("open --dry-run").contains("\n  ben"));
    house.down();
    house.up(&[]);
    house.ends("--token-file ben file get /paper", 5, "althing open");

    house.says("token revoke ben");
    assert!(!house.says("open --yes").contains("ben"));
    house.ends("--token-file ben file get /paper", 4, "revoked");
    house.down();
    house.up(&[]);
    assert!(house.says("open").contains("open already"));
}

#[test]
fn newer_files_outlive_gc_until_they_are_salvaged() {
    let house = gone_back();
    house.says("file gc");
    house.ends("status", 0, "althing salvage --replaced");
    house.says("salvage --replaced --dry-run");
    house.ends("status", 0, "althing salvage --replaced");

    house.says("salvage --replaced");
    assert!(house.bytes("file get /new") == house.read("photo"));
    assert_eq!(house.says("file get /paper"), "first");
    assert_eq!(house.says("file get /paper.salvaged"), "second");
    assert!(!house.run("status").out.contains("salvage"));
}

#[test]
fn gc_frees_the_files_that_are_discarded() {
    let house = gone_back();
    let freed = || house.json("file gc")["members"][0]["answer"]["freed_bytes"].as_u64().unwrap();
    assert_eq!(freed(), 0);
    house.says("salvage --replaced --discard");
    assert!(freed() >= 1 << 20);
}
