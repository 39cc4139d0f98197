//! Tests policy parsing and signature verification.

use crate::common::*;
use althing_protocol::{Kind, SecretKey};
use althing_transforms::{Compression, Encryption, Policy, Trigger, Verification, sha256};
use serde_json::json;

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

fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

fn image() -> Vec<u8> {
    module(2, &format!(r#"{} (func (export "configure") (param i32 i32))"#, same()))
}

fn filled() -> String {
    let signature = Verification::signed(&image(), &key(1)).signature.unwrap();
    RESIZE.replace("<hex>", &sha256(&image())).replace("<optional ed25519 sig>", &signature)
}

#[tokio::test]
async fn a_transform_with_every_field_is_read_verified_and_run() {
    let policy = Policy::parse(&filled()).unwrap();
    let resize = &policy.transform[0];
    assert_eq!((resize.trigger, resize.resources.max_memory_pages), (Trigger::OnRead, 16));
    assert_eq!(resize.publisher(&[key(2).public(), key(1).public()]), Ok(Some(key(1).public())));
    assert_eq!(serde_json::from_value::<Policy>(json!(policy)).unwrap(), policy);
    let chain = Host::new().transforms.chain(policy.transform, |_| Ok(image())).unwrap();
    assert_eq!(length(chain.stream(body(b"abc"))).await, Ok(3));
}

#[test]
fn a_wrong_signature_and_an_untrusted_publisher_are_refused() {
    let mut transform = Policy::parse(&filled()).unwrap().transform.remove(0);
    says(&transform.publisher(&[key(2).public()]).unwrap_err(), "althing trust add");
    transform.verification.signature = Verification::signed(b"other", &key(1)).signature;
    assert_eq!(transform.publisher(&[key(1).public()]).unwrap_err().kind, Kind::Denied);
    let chain = Host::new().transforms.chain(vec![transform.clone()], |_| Ok(image()));
    says(&chain.err().unwrap(), "is not a valid signature for the image");
    transform.verification.signature = None;
    assert_eq!(transform.publisher(&[]), Ok(None));
    let policy =
        Policy { transform: vec![transform], require_signature: true, ..Policy::default() };
    says(&policy.check().unwrap_err(), "require_signature");
}

#[test]
fn storage_settings_have_defaults() {
    let defaults = json!({
        "transform": [], "compression": "zstd", "encryption": "aes-256-gcm",
        "dedupe": true, "require_signature": false,
    });
    assert_eq!(json!(Policy::parse("transform: []").unwrap()), defaults);
    let policy = Policy::parse("compression: none\nencryption: chacha20-poly1305").unwrap();
    assert_eq!(
        (policy.compression, policy.encryption),
        (Compression::None, Encryption::ChaCha20Poly1305)
    );
}

#[test]
fn args_are_preserved_verbatim() {
    for text in
        ["007", "1.10", "no", "True", "0x1F", "1e3", "1_000", ".inf", "99999999999999999999"]
    {
        let policy = Policy::parse(&filled().replace("\"1920\"", text)).unwrap();
        assert_eq!(policy.transform[0].args["width"], text);
    }
    for text in ["", "~", "[1]"] {
        says(&Policy::parse(&filled().replace("\"1920\"", text)).unwrap_err(), "line 7");
    }
}

#[test]
fn an_empty_policy_file_is_rejected() {
    for text in ["", " \n", "# nothing\n", "---\n"] {
        says(&Policy::parse(text).unwrap_err(), "policy: is empty");
    }
}

#[test]
fn error_names_the_invalid_field() {
    let long = "x".repeat(64 << 10);
    let many = format!("transform:{}", "\n  - {name: a, image: b}".repeat(16));
    for (right, wrong, named) in [
        ("transform:", "transforms:", "unknown field `transforms`"),
        ("transform:", &many, "the limit is 16"),
        ("max_memory_pages", "max_memory", "unknown field `max_memory`"),
        ("fuel_limit: 10000000", "fuel_limit: 0", "resources.fuel_limit"),
        ("max_memory_pages: 16", "max_memory_pages: 5000", "resources.max_memory_pages"),
        ("on-read", "on-delete", "on-delete"),
        ("sha256: \"", "sha256: \"z", "verification.sha256"),
        ("signature: \"", "signature: \"00", "verification.signature"),
        ("resize_1080p", "a/b", "name"),
        ("wasm-registry", &long, "image"),
        ("\"1920\"", &long, "args"),
    ] {
        says(&Policy::parse(&filled().replace(right, wrong)).unwrap_err(), named);
    }
}

#[test]
fn placement_is_a_name_or_a_program_with_arguments() {
    let read = |text: &str| {
        let placement = Policy::parse(text).unwrap().placement.unwrap();
        (placement.program, placement.args.get("scheme").cloned())
    };
    assert_eq!(read("placement: stowage"), ("stowage".into(), None));
    assert_eq!(read("placement: {program: stowage}"), ("stowage".into(), None));
    for scheme in ["2+1", "3", "007"] {
        let text = format!("placement:\n  program: stowage\n  args: {{scheme: {scheme}}}");
        assert_eq!(read(&text), ("stowage".into(), Some(scheme.into())));
    }
    let long = "a".repeat(althing_transforms::limits::PLACEMENT_ARGS_BYTES_MAX);
    for (text, words) in [
        ("placement: Stowage", "placement: program \"Stowage\": not a program id"),
        ("placement: [a]", "the name of a placement program"),
        ("placement: {program: a, arg: {}}", "unknown field `arg`"),
        ("placement: {args: {}}", "missing field `program`"),
        (&format!("placement: {{program: a, args: {{b: {long}}}}}"), "placement.args: have 1025"),
    ] {
        let error = Policy::parse(text).unwrap_err();
        assert!(error.message.contains(words), "{error}");
    }
    // A stored policy omits the field when it is unset.
    assert!(!serde_json::to_string(&Policy::default()).unwrap().contains("placement"));
}

#[test]
fn trigger_accepts_both_spellings_and_serialises_canonically() {
    for (typed, written) in
        [("OnRead", "on-read"), ("OnWrite", "on-write"), ("on-write", "on-write")]
    {
        let text =
            json!({"transform": [{"name": "a", "image": "b", "trigger": typed}]}).to_string();
        let policy = Policy::parse(&text).unwrap();
        assert_eq!(policy, serde_json::from_str::<Policy>(&text).unwrap());
        assert_eq!(json!(policy)["transform"][0]["trigger"], written);
    }
}

#[test]
fn a_plausible_looking_mistake_is_reported() {
    for (text, words) in [
        ("compression:\u{a0}lz4\ndedupe: true\n", "compression:\u{a0}lz4"),
        ("compression: “lz4”\n", "“lz4”"),
        ("transform:\n- name: a\n  image: file://a\n  args:\n    width:\n", "the value is missing"),
    ] {
        let error = Policy::parse(text).unwrap_err().message;
        assert!(error.contains(words) && !error.contains("Option<"), "{error}");
    }
}
