//! Tests that the in-memory realm enforces the same capsule rules as a node.
#![allow(clippy::unwrap_used)]

use althing_sdk::{
    Contract, Error, Kind, Reply, Result, bail,
    capsules::{self, HANDLES_MAX, PIECE_BYTES_MAX},
    methods, programs, reply,
    serde_json::json,
    testing::Realm,
};
use std::io::{self, Read, Seek, SeekFrom};

methods! {
    enum Method {
        Hold { capsule: String },
        Release { capsule: String },
        Text { capsule: String },
        Copy { capsule: String },
        HoldAndFail { capsule: String },
        Ask { method: String, capsule: String },
        Wander { capsule: String },
        Crowd { capsule: String },
    }
}

/// A contract that exposes every method as both an instruction and a query.
struct Files;

impl Contract for Files {
    type Call = Method;
    type Query = Method;

    fn apply(method: Method) -> Result<Reply> {
        run(method).map_err(|error| Error::new(format!("{:?}", error.kind())))
    }

    fn query(method: Method) -> Result<Reply> {
        Self::apply(method)
    }
}

fn run(method: Method) -> Result<Reply> {
    match method {
        Method::Hold { capsule } => reply(capsules::hold(&capsule)?),
        Method::Release { capsule } => reply(capsules::release(&capsule).map(|()| true)?),
        Method::Text { capsule } => reply(io::read_to_string(capsules::open(&capsule)?)?),
        Method::Copy { capsule } => {
            let mut copy = capsules::create()?;
            io::copy(&mut capsules::open(&capsule)?, &mut copy)?;
            reply(copy.finish()?.id)
        }
        Method::HoldAndFail { capsule } => bail!("{}", capsules::hold(&capsule)?.id),
        Method::Ask { method, capsule } => {
            reply(programs::call("other", &method, args(&capsule)).is_ok())
        }
        Method::Wander { capsule } => {
            let (mut reader, mut buffer) = (capsules::open(&capsule)?, [0; 2 * PIECE_BYTES_MAX]);
            let mut lengths = vec![reader.read(&mut buffer)?];
            for to in [SeekFrom::End(-3), SeekFrom::Current(-5), SeekFrom::Start(u64::MAX)] {
                reader.seek(to)?;
                lengths.push(reader.read(&mut buffer)?);
            }
            let error = Error::from(reader.seek(SeekFrom::End(i64::MIN)).unwrap_err());
            reply((lengths, error.kind() == Kind::Invalid))
        }
        Method::Crowd { capsule } => {
            let open = || capsules::open(&capsule);
            let mut readers = (0..HANDLES_MAX).map(|_| open()).collect::<Result<Vec<_>>>()?;
            let is_refused = capsules::create().is_err_and(|error| error.kind() == Kind::Exhausted);
            readers.pop();
            drop(capsules::create()?);
            std::mem::forget((readers, open()?));
            reply(is_refused)
        }
    }
}

fn args(capsule: &str) -> String {
    json!({"capsule": capsule}).to_string()
}

fn realm() -> Realm {
    let mut realm = Realm::new();
    realm.capsules.grant("test", "/docs/");
    realm.capsules.put("/docs/a", "text");
    realm.capsules.put("/docs/long", "0123456789".repeat(1000));
    realm.capsules.put("/secret", "hidden");
    realm
}

#[test]
fn holds_are_counted_and_survive_path_deletion() {
    let mut realm = realm();
    let info = realm.apply::<Files>("hold", &args("/docs/a")).unwrap();
    let id = args(info["id"].as_str().unwrap());
    assert_eq!((&info["size"], &info["holds"]), (&json!(4), &json!(1)));
    assert_eq!(realm.apply::<Files>("release", &args("/docs/a")).unwrap_err(), "Invalid");
    assert!(realm.capsules.delete("/docs/a"));
    assert_eq!(realm.apply::<Files>("hold", &id).unwrap()["holds"], 2);
    for _ in 0..2 {
        assert_eq!(realm.query::<Files>("text", &id).unwrap(), "text");
        realm.apply::<Files>("release", &id).unwrap();
    }
    assert_eq!(realm.apply::<Files>("release", &id).unwrap_err(), "NotFound");
    assert_eq!(realm.query::<Files>("text", &id).unwrap_err(), "NotFound");
}

#[test]
fn reading_requires_a_grant_and_a_declared_capsule() {
    let (mut realm, a) = (realm(), args("/docs/a"));
    assert_eq!(realm.query::<Files>("text", &args("/secret")).unwrap_err(), "Denied");
    assert_eq!(realm.query::<Files>("text", &args("/docs/none")).unwrap_err(), "NotFound");
    assert_eq!(realm.apply_with::<Files>("text", &a, &["/docs/long"]).unwrap_err(), "Denied");
    assert_eq!(realm.apply_with::<Files>("text", &a, &["/docs/a"]).unwrap(), "text");
    assert_eq!(realm.apply::<Files>("text", &a).unwrap_err(), "Denied");
    realm.capsules.transform_on_read("/docs/");
    assert_eq!(realm.query::<Files>("text", &a).unwrap_err(), "Denied");
    realm.capsules.grant_raw("test", "/docs/");
    assert_eq!(realm.query::<Files>("text", &a).unwrap(), "text");
}

#[test]
fn creating_a_capsule_requires_a_capsule_list() {
    let (mut realm, long) = (realm(), args("/docs/long"));
    for method in ["copy", "hold", "release"] {
        assert_eq!(realm.query::<Files>(method, &long).unwrap_err(), "Denied");
    }
    let id = realm.apply_with::<Files>("copy", &long, &["/docs/long"]).unwrap();
    let id = id.as_str().unwrap();
    assert_eq!(realm.capsules.content(id), realm.capsules.content("/docs/long"));
    assert_eq!(realm.capsules.held("test"), [(id.to_owned(), 1)].into());
}

#[test]
fn failed_call_rolls_back_its_holds() {
    let mut realm = realm();
    realm.register::<Files>("other");
    realm.capsules.grant("other", "/");
    realm.apply::<Files>("hold_and_fail", &args("/docs/a")).unwrap_err();
    for (method, holds) in [("hold_and_fail", 0), ("hold", 1)] {
        let ask = json!({"method": method, "capsule": "/secret"}).to_string();
        assert_eq!(realm.apply::<Files>("ask", &ask).unwrap(), holds == 1);
        assert_eq!(realm.capsules.held("other").len(), holds);
    }
    assert!(realm.capsules.held("test").is_empty());
}

#[test]
fn reads_and_handles_have_limits() {
    let (mut realm, long) = (realm(), args("/docs/long"));
    assert_eq!(realm.query::<Files>("wander", &long).unwrap(), json!([[4096, 3, 5, 0], true]));
    for _ in 0..2 {
        assert_eq!(realm.apply_with::<Files>("crowd", &long, &["/docs/long"]).unwrap(), true);
    }
    assert!(realm.capsules.held("test").is_empty());
}
