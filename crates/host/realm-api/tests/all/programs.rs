//! Tests programs after a restore, and how operations report them.

use crate::common::{DONE, World, call, contract, key, output};
use althing_protocol::{DESCRIPTION_SECTION, Hash, ImageClaim, Result, SecretKey, sys, v1};
use althing_realm::{Options, Realm};
use serde_json::{Value, json};
use std::sync::Arc;
use tempfile::TempDir;

/// Uploads the counter with a custom section, so that each `n` yields a distinct image.
fn upload(world: &World, n: u8) -> Hash {
    let mut component = althing_testing::component("guests/counter");
    component.extend([0, 3, 1, b'v', n]);
    world.realm.blobs().put(&component).unwrap()
}

async fn deploy(world: &World, n: u8, publisher: Option<&SecretKey>) -> Hash {
    let image = upload(world, n);
    let version = n.to_string();
    let claim = ImageClaim { program: "counter", image: &image, version: &version };
    let signature = publisher.map(|key| claim.sign(key));
    let manifest = Some(v1::Manifest { version: version.clone(), ..v1::Manifest::default() });
    let program = "counter".to_owned();
    let bytes = image.0.to_vec();
    let stage = v1::Stage { program: program.clone(), image: bytes.clone(), manifest, signature };
    output(&world.run(sys::stage(&stage)).await);
    output(&world.run(sys::activate(&v1::Activate { program, image: bytes })).await);
    image
}

async fn ask(realm: &Arc<Realm>, name: &str, input: Value) -> Result<Value> {
    call(realm, &key(1), name, input).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_realm_can_be_rolled_back() {
    let world = World::new().await;
    let one = deploy(&world, 1, None).await;
    deploy(&world, 2, None).await;
    let file = world.dir.path().join("file.snapshot");
    world.realm.save_snapshot(&file).await.unwrap();
    world.realm.shutdown().await.unwrap();

    let dir = TempDir::new().unwrap();
    let options =
        || Options { disk_low_water_bytes: 0, ..Options::new(dir.path().join("restored")) };
    let replaced = world.dir.path().join("realm");
    Realm::restore(options(), &file, Some(&replaced), None).await.unwrap();
    let realm = Realm::open(options()).await.unwrap();
    let rollback = sys::rollback(&v1::Rollback { program: "counter".into(), image: None });
    let call = v1::Instruction::new("counter", "increment", b"{}".to_vec());
    for outcome in realm.submit_as(&world.founder, vec![rollback, call]).await.unwrap() {
        output(&outcome);
    }
    let shown = ask(&realm, "query:program.show.v1", json!({"program": "counter"})).await.unwrap();
    assert_eq!(shown["active"]["image"], one.to_string());
    realm.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_program_is_shown_with_its_managers() {
    let world = World::new().await;
    let publisher = key(7);
    let one = deploy(&world, 1, None).await;
    let rules = v1::ProgramRules {
        program: "counter".into(),
        owner: None,
        role: Some("deployer".into()),
        publishers: Some(v1::Publishers { keys: vec![publisher.public().0.to_vec()] }),
    };
    output(&world.run(sys::program_rules(&rules)).await);
    let two = deploy(&world, 2, Some(&publisher)).await;
    output(&world.run(v1::Instruction::new("counter", "increment", b"{}".to_vec())).await);
    let disabled = world.run(sys::disable("counter")).await;

    let input = json!({"program": "counter", "count_keys": true});
    let mut shown = ask(&world.realm, "query:program.show.v1", input).await.unwrap();
    let fields = |info: &Value, fields: [&str; 3]| fields.map(|field| info[field].clone());
    let two = json!(two.to_string());
    let publisher = json!(publisher.public().to_string());
    let of_image = ["image", "version", "publisher"];
    assert_eq!(fields(&shown["active"], of_image), [two, json!("2"), publisher.clone()]);
    let one = json!(one.to_string());
    let founder = json!(world.founder.public().to_string());
    assert_eq!(fields(&shown["versions"][0], of_image), [one, json!("1"), Value::Null]);
    assert_eq!(
        fields(&shown, ["owner", "role", "publishers"]),
        [founder.clone(), json!("deployer"), json!([publisher])]
    );
    assert_eq!(
        shown["disabled"],
        json!({"index": disabled.index, "key": founder, "removing": false})
    );
    assert_eq!((&shown["keys"], &shown["keys_more"]), (&json!(1), &json!(false)));

    let list = ask(&world.realm, "query:program.list.v1", json!({})).await.unwrap();
    let counted = shown.as_object_mut().unwrap();
    assert_eq!(counted.remove("data").unwrap()["version"], "2");
    counted.retain(|field, _| !field.starts_with("keys"));
    assert_eq!(list["programs"], json!([shown]));
    let missing = ask(&world.realm, "query:program.show.v1", json!({"program": "none"})).await;
    assert!(missing.unwrap_err().message.contains("althing programs"));
    world.realm.shutdown().await.unwrap();
}

/// A contract with the description `json`.
fn described(json: &str) -> Vec<u8> {
    let mut section = vec![u8::try_from(DESCRIPTION_SECTION.len()).unwrap()];
    section.extend(DESCRIPTION_SECTION.bytes().chain(json.bytes()));
    let mut component = contract(DONE, DONE);
    component.extend([0, u8::try_from(section.len()).unwrap()]);
    component.extend(section);
    component
}

#[tokio::test(flavor = "multi_thread")]
async fn describe_returns_the_programs_description() {
    let world = World::new().await;
    let describe = async |program: &str| {
        ask(&world.realm, "query:program.describe.v1", json!({ "program": program })).await
    };
    for (json, wanted) in [
        (r#"{"calls": []}"#, json!({"calls": []})),
        (r#"{"calls": [1]}"#, json!({"calls": [1]})),
        ("no JSON", Value::Null),
    ] {
        world.deploy("shop", &described(json)).await;
        // The second call hits the cache.
        for _ in 0..2 {
            let told = describe("shop").await.unwrap();
            assert_eq!((&told["kind"], &told["description"]), (&json!("contract"), &wanted));
        }
    }
    world.deploy("silent", &contract(DONE, DONE)).await;
    let told = describe("silent").await.unwrap();
    assert_eq!((&told["program"], told.get("description")), (&json!("silent"), Some(&Value::Null)));
    assert!(describe("nobody").await.unwrap_err().message.contains("althing programs"));
    world.realm.shutdown().await.unwrap();
}
