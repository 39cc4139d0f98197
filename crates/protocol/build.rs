//! Turns the .proto files into Rust, without a system protoc.

/// Operations, the log's JSON and the command line use the message `Manifest` as it is. Its comments
/// become the descriptions in the schemas.
const AS_JSON: &str = "#[derive(serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
                       #[serde(deny_unknown_fields, default)]";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo:rerun-if-changed=proto");
    let files = [
        "actor", "capsule", "entry", "genesis", "job", "lease", "member", "outcome", "state", "sys",
    ]
    .map(|name| format!("proto/althing/v1/{name}.proto"));
    prost_build::Config::new()
        .message_attribute(".althing.v1.Manifest", AS_JSON)
        .compile_fds(protox::compile(files, ["proto"])?)?;
    Ok(())
}
