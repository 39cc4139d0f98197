//! Tests user-supplied prefixes with a `*` or a trailing slash.

use althing_harness::House;
use std::fs;

fn names_a_star(house: &House) -> bool {
    let house = house.json("ops call query:house.show.v1 {}");
    house["needs"].as_array().unwrap().iter().any(|need| need["id"] == "prefix-star")
}

/// Returns the id of the grant for exactly `prefix`.
fn grant_at(house: &House, prefix: &str) -> Option<u64> {
    let list = house.json("grants");
    list["grants"].as_array().unwrap().iter().find(|it| it["prefix"] == prefix)?["id"].as_u64()
}

#[test]
fn exclusive_grant_with_trailing_star_reserves_the_folder() {
    let house = House::new();
    house.says("key new desktop");
    house.says("key new phone");
    house.says("grant phone sys/put");
    house.says("grant desktop sys/put|delete --prefix /processed_photos/* --exclusive");
    house.says("--key desktop kv put /processed_photos/a.jpg 1");
    house.ends("--key phone kv put /processed_photos/a.jpg 2", 4, "reserves");
    house.says("private open /processed_photos/*");
    house.says("--key phone kv put /processed_photos/a.jpg 2");
    assert!(!names_a_star(&house));
}

#[test]
fn a_star_within_a_prefix_is_refused_without_side_effects() {
    let house = House::new();
    house.user.write("p.yaml", "transform: []");
    for line in [
        "grant any sys/get --prefix /a/*.jpg",
        "token new t --role reader --prefix /a*",
        "private add /home/*/diary local",
        "policy set /a/** p.yaml",
        r#"ops call action:policy.set.v1 {"prefix":"/a*","policy":{}}"#,
    ] {
        house.ends(line, 2, r"write \*");
    }
    assert!(!names_a_star(&house));
    house.says("token new t --role reader --prefix /a");
}

#[test]
fn folder_scoped_token_can_remove_its_folder() {
    let house = House::new();
    for (name, prefix) in [("a", "/kid/"), ("b", "/kid/*")] {
        house.put("/kid/drawing", "x");
        house.says(&format!("token new {name} --role household --prefix {prefix} --out {name}"));
        house.says(&format!("--token-file {name} file rm -r /kid --yes"));
        house.ends(&format!("--token-file {name} kv put /kids 1"), 4, "sys/put");
    }
}

#[test]
fn holders_can_be_added_to_a_folder_reserved_with_a_trailing_slash() {
    let house = House::new();
    let old =
        r#"{"subject":"role:old","program":"sys","method":"put","prefix":"/in/","exclusive":true}"#;
    house.says(&format!("ops call action:grant.add.v1 {old}"));
    house.says("key new phone");
    house.says("grant phone sys/put --prefix /in/");
    house.says("--key phone kv put /in/a 1");
    assert_eq!(grant_at(&house, "/in"), None);
}

#[test]
fn stored_grant_with_literal_star_is_reported_until_revoked_or_matched() {
    let house = House::new();
    house.says("grant any node/http_get --prefix https://*.example.com");
    assert!(!names_a_star(&house));
    house.says(r"grant any sys/get --prefix /a/\*");
    assert!(names_a_star(&house));
    house.says(&format!("revoke {}", grant_at(&house, "/a/*").unwrap()));
    assert!(!names_a_star(&house));

    house.says(r"grant any sys/get --prefix /b/\* --exclusive");
    house.says("private add /b/* local");
    house.says("private open /b/*");
    let private = house.json("private list");
    assert_eq!(private["folders"].as_array().unwrap().len(), 1, "{private}");
    assert_eq!(private["folders"][0]["path"], "/b");
    assert!(names_a_star(&house));
    house.says("kv put /b/* 1");
    assert!(house.says("kv list /b/*").contains("/b/*"));
    assert!(!names_a_star(&house));
}

#[test]
fn policy_with_trailing_star_covers_the_folder_and_literal_star_is_removable() {
    let house = House::new();
    house.put("/letters/one", "abc");
    house.take("target/transforms/uppercase.wasm", "loud.wasm");
    house.user.write("p.yaml", "transform: [{name: loud, image: 'file://loud.wasm'}]");
    house.ends("policy set /letters/* p.yaml", 0, "policy of /letters: set");
    house.says(r"policy set /letters/\* p.yaml");
    assert!(names_a_star(&house));
    house.says("policy rm /letters/*");
    assert!(!names_a_star(&house));
    assert_eq!(house.says("file get /letters/one"), "ABC");
    house.says("policy rm /letters/*");
    assert_eq!(house.says("file get /letters/one"), "abc");
}

#[test]
fn grant_help_examples_let_the_desktop_write_and_the_owner_read() {
    let house = House::new();
    house.says("key new camera");
    house.says("key new desktop");
    for example in house.says("grant --help").lines().filter_map(|it| it.strip_prefix("  althing "))
    {
        house.says(&example.replace('\'', ""));
    }
    fs::write(house.user.path("photo"), "bytes").unwrap();
    house.says("--key desktop file put photo /processed_photos/");
    assert_eq!(house.says("file get /processed_photos/photo"), "bytes");
    house.ends("kv put /processed_photos/a 1", 4, "reserves");

    house.ends(
        "grant desktop sys/* --prefix /all --exclusive",
        0,
        "reads and sys/seal are reserved",
    );
    house.ends("--key desktop file put photo /all/", 4, "a grant for sys/seal");
    house.says("grant local sys/seal --prefix /all");
    house.says("--key desktop file put photo /all/");
}
