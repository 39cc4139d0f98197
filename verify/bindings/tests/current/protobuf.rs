//! The Rust code of the `.proto` files.

use crate::{assert_current, checkout};
use std::fs;

/// Operations, the log's JSON and the command line use the message `Manifest` as it is. Its comments
/// become the descriptions in the schemas.
const AS_JSON: &str = "#[derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
                       #[serde(deny_unknown_fields, default)]";
/// The log's JSON shows these args and outputs field by field, under the names that they have here.
const SHOWN_AS_THEY_ARE: &str = "ActorName ActorRemoved ActorRetry ActorSent ActorSpawn ActorTimerName
    Deleted GrantId JobId JobScheduleName LeaseAcquire LeaseHeld MemberId ProgramName Removed Revision
    Semantics SessionClose SessionOpen SessionOpened";

#[test]
fn the_messages_are_current() {
    let protos = checkout().join("crates/protocol/proto");
    let files = fs::read_dir(protos.join("althing/v1")).unwrap();
    let mut files: Vec<_> = files.map(|file| file.unwrap().path()).collect();
    files.sort();
    let out = tempfile::tempdir().unwrap();
    let mut config = prost_build::Config::new();
    for name in SHOWN_AS_THEY_ARE.split_whitespace() {
        config.message_attribute(format!(".althing.v1.{name}"), "#[derive(serde::Serialize)]");
    }
    config
        .message_attribute(".althing.v1.Manifest", AS_JSON)
        .out_dir(out.path())
        .compile_fds(protox::compile(files, [protos]).unwrap())
        .unwrap();
    let generated = fs::read_to_string(out.path().join("althing.v1.rs")).unwrap();
    assert_current("crates/protocol/src/generated/althing.v1.rs", &generated);
}

#[test]
fn the_grpc_service_is_current() {
    let folders = ["crates/rpc/proto", "crates/protocol/proto"].map(|it| checkout().join(it));
    let out = tempfile::tempdir().unwrap();
    tonic_prost_build::configure()
        .extern_path(".althing.v1", "::althing_protocol::v1")
        // Whole log entries pass through uncopied.
        .bytes(".althing.rpc.v1.LogEntry")
        .out_dir(out.path())
        .compile_fds(protox::compile(["althing/rpc/v1/node.proto"], folders).unwrap())
        .unwrap();
    let generated = fs::read_to_string(out.path().join("althing.rpc.v1.rs")).unwrap();
    assert_current("crates/rpc/src/generated/althing.rpc.v1.rs", &generated);
}
