//! Checks the Rust code generated from the `.proto` files.

use crate::{assert_current, checkout};
use std::fs;

/// Attributes for the messages that operations, the log's JSON and the CLI use directly. Their comments become schema
/// descriptions.
const AS_JSON: &str = "#[derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
                       #[serde(deny_unknown_fields, default)]";
/// Argument and output messages that are serialised directly in the log's JSON, with their protobuf field names.
const SHOWN_AS_THEY_ARE: &str = "ActorName ActorRemoved ActorRetry ActorSent ActorSpawn ActorTimerName
    Deleted GrantId JobId JobScheduleName LeaseAcquire LeaseHeld MemberId ProgramName Removed Revision
    Semantics SessionClose SessionOpen SessionOpened TableImported";

#[test]
fn generated_messages_are_up_to_date() {
    let protos = checkout().join("crates/protocol/proto");
    let files = fs::read_dir(protos.join("althing/v1")).unwrap();
    let mut files: Vec<_> = files.map(|file| file.unwrap().path()).collect();
    files.sort();
    let out = tempfile::tempdir().unwrap();
    let mut config = prost_build::Config::new();
    for name in SHOWN_AS_THEY_ARE.split_whitespace() {
        config.message_attribute(format!(".althing.v1.{name}"), "#[derive(serde::Serialize)]");
    }
    for name in ["Manifest", "Table", "TableColumn", "TableIndex"] {
        config.message_attribute(format!(".althing.v1.{name}"), AS_JSON);
    }
    config.out_dir(out.path()).compile_fds(protox::compile(files, [protos]).unwrap()).unwrap();
    let generated = fs::read_to_string(out.path().join("althing.v1.rs")).unwrap();
    assert_current("crates/protocol/src/generated/althing.v1.rs", &generated);
}

#[test]
fn the_grpc_service_is_current() {
    let folders = ["crates/rpc/proto", "crates/protocol/proto"].map(|it| checkout().join(it));
    let out = tempfile::tempdir().unwrap();
    tonic_prost_build::configure()
        .extern_path(".althing.v1", "::althing_protocol::v1")
        // Use `Bytes` to avoid copying log entries.
        .bytes(".althing.rpc.v1.LogEntry")
        .out_dir(out.path())
        .compile_fds(protox::compile(["althing/rpc/v1/node.proto"], folders).unwrap())
        .unwrap();
    let generated = fs::read_to_string(out.path().join("althing.rpc.v1.rs")).unwrap();
    assert_current("crates/rpc/src/generated/althing.rpc.v1.rs", &generated);
}
