//! Turns the .proto files into Rust, without a system protoc.

/// Operations, the log's JSON and the command line use the message `Manifest` as it is. Its comments
/// become the descriptions in the schemas.
const AS_JSON: &str = "#[derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
                       #[serde(deny_unknown_fields, default)]";
/// The log's JSON shows these args and outputs field by field, under the names that they have here.
const SHOWN_AS_THEY_ARE: &str = "ActorName ActorRemoved ActorRetry ActorSent ActorSpawn ActorTimerName
    Deleted GrantId JobId JobScheduleName LeaseAcquire LeaseHeld MemberId ProgramName Removed Revision
    Semantics SessionClose SessionOpen SessionOpened";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=proto");
    let files = [
        "actor", "capsule", "entry", "genesis", "job", "lease", "member", "outcome", "state", "sys",
    ]
    .map(|name| format!("proto/althing/v1/{name}.proto"));
    let mut config = prost_build::Config::new();
    for name in SHOWN_AS_THEY_ARE.split_whitespace() {
        config.message_attribute(format!(".althing.v1.{name}"), "#[derive(serde::Serialize)]");
    }
    config
        .message_attribute(".althing.v1.Manifest", AS_JSON)
        .compile_fds(protox::compile(files, ["proto"])?)?;
    Ok(())
}
