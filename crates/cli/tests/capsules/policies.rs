//! Policies, their images, and their publishers.

use crate::from_windows;
use althing_harness::House;
use std::{fs, process::Command};

const RESIZE: &str = r#"
transform:
  - name: resize_1080p
    image: capsule://wasm-registry/resize.wasm
    trigger: on-read
    args:
      width: "1920"
      height: "1080"
    resources:
      max_memory_pages: 16
      fuel_limit: 10000000
    verification:
      sha256: "<hex>"
      signature: "<optional ed25519 sig>"
"#;

fn policy(image: &str) -> String {
    format!("transform:\n  - name: loud\n    image: {image}\n")
}

/// Creates a realm with the capsule `/t/a`, plus the policy file `rules/p.yaml` and its module.
fn with_policy() -> House {
    let house = House::new();
    house.put("/t/a", "abc");
    house.user.write("rules/p.yaml", &policy("file://loud.wasm"));
    house.take("target/transforms/uppercase.wasm", "rules/loud.wasm");
    house
}

#[test]
fn folder_leaves_its_transforms_only_on_request() {
    let house = with_policy();
    house.says("policy set /t rules/p.yaml");
    house.says("token new ann --role household --out ann.token");
    house.put("/t/sub/a", "abc");
    house.ends("file mv /t/sub /u", 5, "no longer hides the originals");
    house.ends("--token-file ann.token file mv /t/sub /u --widen", 4, "1 of 1 files: not moved");
    house.says("file mv /t/sub /u --widen");
    assert_eq!(house.says("--token-file ann.token file get /u/a"), "abc");
    // The files that are there already must not get a policy that nobody has set for them.
    house.ends("file mv /t/ /u/ --replace", 5, "no longer hides the originals");
}

#[test]
fn only_an_owner_moves_a_folder_with_policies_and_they_go_along() {
    let house = with_policy();
    house.put("/t/2026/b", "def");
    house.user.write("trash.yaml", "trash: 90d\n");
    house.says("policy set /t rules/p.yaml");
    house.says("policy set /t/2026 trash.yaml");
    house.says("token new ann --role household --out ann.token");
    house.ends("--token-file ann.token file mv /t /u --widen", 5, "ask an owner to move it");
    house.ends("--key founder file mv /t /u", 5, "without --key");
    house.ends("file mv /t /u", 0, "althing policy rm /t");
    house.put("/t/late", "ghi");
    assert_eq!(house.says("file get /t/late"), "GHI");

    house.says("policy rm /t");
    house.says("file gc");
    assert_eq!(house.says("--token-file ann.token file get /u/2026/b"), "DEF");
    assert!(house.says("policy get /u/2026/b").contains("90d"));
}

#[test]
fn folder_loses_its_own_policy_only_on_request() {
    let house = House::new();
    for (folder, time) in [("/papers", "365d"), ("/same", "365d"), ("/other", "7d")] {
        house.user.write("p.yaml", &format!("trash: {time}\n"));
        house.says(&format!("policy set {folder} p.yaml"));
    }
    house.put("/papers/a", "a");
    house.put("/filled/b", "b");
    for target in ["/other", "/filled"] {
        house.ends(&format!("file mv /papers {target}"), 5, "/papers: would lose its policy");
    }
    house.says("file mv /papers /same");
    house.says("file mv /same /other --widen");
    assert!(house.says("policy get /other/a").contains("7d"));
}

#[test]
fn a_subfolder_inherits_the_fields_that_it_does_not_name() {
    let house = with_policy();
    house.put("/t/2026/deep/b", "def");
    house.user.write("trash.yaml", "trash: 90d\n");
    house.user.write("plain.yaml", "compression: none\n");
    house.user.write("bare.yaml", "transform: []\n");
    let read = || house.says("file get /t/2026/deep/b");
    house.says("policy set /t/2026/deep plain.yaml");
    house.says("policy set /t rules/p.yaml");
    assert_eq!(read(), "DEF");
    house.says("policy set /t/2026 trash.yaml");
    house.says("policy set /t plain.yaml");
    assert_eq!(read(), "DEF");
    assert!(house.says("policy get /t/2026/deep/b").contains("90d"));

    house.says("policy set /t/2026 bare.yaml");
    assert_eq!((read(), house.says("file get /t/a")), ("def".into(), "ABC".into()));
    house.says("policy set /t/2026 trash.yaml --replace");
    assert_eq!(read(), "DEF");
    house.says("policy rm /t");
    assert_eq!(read(), "def");
}

#[test]
fn picture_is_resized_via_both_cli_and_http() {
    let house = House::new();
    house.take("target/transforms/resize.wasm", "resize.wasm");
    image::RgbImage::new(1200, 1440).save(house.user.path("a.png")).unwrap();
    house.says("file put resize.wasm wasm-registry/");
    house.says("file put a.png /photos/");
    house.says("key new release");
    house.says("trust add release");
    let signed = house.json("sign resize.wasm --key release");
    let tight = RESIZE
        .replace("<hex>", signed["sha256"].as_str().unwrap())
        .replace("<optional ed25519 sig>", signed["signature"].as_str().unwrap());
    house.user.write("p.yaml", &tight);
    house.ends("policy test /photos p.yaml", 1, "max_memory_pages");
    house.ends("policy set /photos p.yaml", 0, "a read of /photos/a.png fails now");
    house.ends("file get /photos/a.png small.png", 8, "both max_memory_pages and fuel_limit");

    house
        .user
        .write("p.yaml", &tight.replace(": 16", ": 4096").replace(": 10000000", ": 50000000000"));
    house.says("policy set /photos p.yaml");
    let small = house.bytes("file get /photos/a.png");
    assert_eq!(small[20..24], 1080_u32.to_be_bytes(), "the height in the header of a PNG");
    assert!(house.bytes("file get /photos/a.png --raw") == house.read("a.png"));
    let token = String::from_utf8(house.read("data/callers/local.token")).unwrap();
    let url = format!("{}/v1/capsules/photos/a.png", house.url);
    let curl = Command::new("curl").args(["-sf", "--oauth2-bearer", token.trim(), &url]).output();
    assert!(curl.unwrap().stdout == small);
    check_chain(&house, &tight, &small);
}

/// Checks a chain that decompresses a picture on write, then resizes and recompresses it on read.
fn check_chain(house: &House, tight: &str, small: &[u8]) {
    let limits = "    resources:\n      max_memory_pages: 16\n      fuel_limit: 10000000\n";
    let mut chain = tight.replace(limits, "");
    for (name, trigger) in [("gzip", "OnRead"), ("gunzip", "OnWrite")] {
        house.take(&format!("target/transforms/{name}.wasm"), &format!("{name}.wasm"));
        chain +=
            &format!("  - {{name: {name}, image: 'file://{name}.wasm', trigger: {trigger}}}\n");
    }
    house.user.write("p.yaml", &chain);
    house.says("policy set /photos/* p.yaml");
    house.says("transform a.png --image gzip.wasm --out a.gz");
    house.says("file put a.gz /photos/b.png");
    assert!(house.bytes("file get /photos/b.png --raw") == house.read("a.png"));
    house.says("file get /photos/b.png b.gz");
    assert!(house.bytes("transform b.gz --image gunzip.wasm") == small);
}

#[test]
fn policy_works_after_its_image_file_is_deleted() {
    let house = with_policy();
    house.ends("policy test /t rules/p.yaml", 0, "+   - name: \"loud\"");
    assert_eq!(house.says("file get /t/a"), "abc");
    house.says("policy set /t rules/p.yaml");
    let pinned = house.says("policy get /t/a");
    fs::write(house.user.path("rules/pinned.yaml"), from_windows(&pinned)).unwrap();

    house.take("target/transforms/lines.wasm", "rules/loud.wasm");
    house.ends("policy set /t rules/pinned.yaml", 4, "verification.sha256");
    fs::remove_file(house.user.path("rules/loud.wasm")).unwrap();
    house.ends("policy set /t rules/p.yaml", 3, "rules/loud.wasm");
    house.says("policy set t/ rules/pinned.yaml");
    assert_eq!(house.says("policy get /t"), pinned);
    house.says("file gc");
    house.put("/t/b", "def");
    assert_eq!(house.says("file get /t/b"), "DEF");

    house.user.write("typo.yaml", "transfrom: []");
    house.ends("policy set /t typo.yaml", 2, "transfrom");
    house.says("policy rm /t");
    assert_eq!(house.says("file get /t/a"), "abc");
}

#[test]
fn policy_works_after_its_image_capsule_is_deleted() {
    let house = with_policy();
    house.says("file put rules/loud.wasm /m");
    let stat = house.json("file stat /m");
    let image = format!("capsule://{}", stat["capsule"]["id"].as_str().unwrap());
    house.user.write("p.yaml", &(policy(&image) + "    trigger: on-write"));
    house.says("policy set /t p.yaml");
    house.put("/m", "no module");
    house.ends("policy set /u p.yaml", 3, "does not exist");
    house.user.write("b", "def");
    house.says("file put b /t/b");
    house.says("file put b /t/c --raw");
    let read = ["a", "b", "c"].map(|name| house.says(&format!("file get /t/{name}")));
    assert_eq!(read, ["abc", "DEF", "def"]);
}

#[test]
fn signature_is_accepted_only_while_its_publisher_is_trusted() {
    let house = with_policy();
    let unsigned = format!("require_signature: true\n{}", policy("file://rules/loud.wasm"));
    house.user.write("p.yaml", &unsigned);
    house.ends("policy set /t p.yaml", 4, "althing sign");
    let [ann, bob] = ["ann", "bob"].map(|name| house.says(&format!("key new {name}")));
    let signed = unsigned + &house.says("sign rules/loud.wasm --key ann");
    house.says("trust add bob");
    house.user.write("p.yaml", &signed.replace(ann.trim(), bob.trim()));
    house.ends("policy set /t p.yaml", 4, "is not a valid signature");
    house.user.write("p.yaml", &signed);
    house.ends("policy set /t p.yaml", 4, "does not trust");
    house.says(&format!("trust add {} --name Ann", ann.trim()));
    house.says("policy set /t p.yaml");
    assert_eq!(house.says("file get /t/a"), "ABC");
    house.says("trust remove Ann");
    house.ends("file get /t/a", 4, "althing trust add");
}

#[test]
fn user_key_can_sign_writes_under_an_exclusive_grant() {
    let house = with_policy();
    house.says("key new desk");
    house.says("grant desk sys/put|delete --prefix /t --exclusive");
    house.says("grant desk sys/get");
    house.user.write("in/b", "def");
    house.user.write("in/c", "ghi");
    house.ends("file put in /t", 4, "sys/put");
    house.says("--key desk file put in /t");
    house.ends("--key desk file put in /u", 4, "sys/put");
    house.says("--key desk file mv /t/b /t/d");
    house.says("--key desk file rm /t/a");
    assert_eq!(house.paths("/"), ["/t/c", "/t/d"]);

    house.ends("--key desk policy set /t rules/p.yaml", 4, "/.althing");
    house.says("grant desk sys/put|delete --prefix /.althing");
    house.says("--key desk policy set /t rules/p.yaml");
    assert!(house.json("--key desk realm-keys rotate")["index"].is_u64());
    assert_eq!(house.says("file get /t/d"), "DEF");
}

#[test]
fn args_for_a_module_without_configure_get_a_note() {
    let house = House::new();
    house.put("/t/a", "abc");
    let module = wat::parse_str(althing_transforms::identity::V0).unwrap();
    fs::write(house.user.path("same.wasm"), module).unwrap();
    let lines = "    trigger: OnRead\n    args: {width: 1920}\n";
    house.user.write("p.yaml", &(policy("file://same.wasm") + lines));
    for line in
        ["transform p.yaml --policy p.yaml", "policy test /t p.yaml", "policy set /t p.yaml"]
    {
        house.ends(line, 0, "no export `configure`");
    }
    assert_eq!(house.says("file get /t/a"), "abc");
    let stored = house.says("policy get /t");
    assert!(stored.contains("on-read"), "{stored}");
}
