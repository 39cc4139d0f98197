//! Tests that a guest builds from the packaged SDK crate alone and runs on a node.

use crate::{model_server::ModelServer, pinboard, tourist};
use althing_harness::{User, share_rust_builds, until};
use althing_testing::checkout;
use serde_json::{Value, json};
use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

fn run(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// Runs `cargo package` on the SDK and unpacks the result into `sdk`.
fn unpack_sdk(user: &User, sdk: &Path) {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["package", "--no-verify", "--allow-dirty", "--exclude-lockfile", "--offline"]);
    run(cargo.arg("--target-dir").arg(user.path("")).current_dir(checkout().join("sdk/rust")));
    let packed = user.path(concat!("package/althing-sdk-", env!("CARGO_PKG_VERSION"), ".crate"));
    fs::create_dir_all(sdk).unwrap();
    // Ignore the archive's fixed mtimes, or cargo would miss changed files.
    run(Command::new("tar").arg("-xmzf").arg(packed).arg("--strip-components=1").current_dir(sdk));
    for file in ["README.md", "LICENSE-MIT", "LICENSE-APACHE", "wit/extension/world.wit"] {
        assert!(sdk.join(file).symlink_metadata().unwrap().is_file(), "{file}");
    }
}

/// Creates a project from the template with the `tourist` sources, and only the packaged crate in `vendor`.
fn project(user: &User) -> PathBuf {
    let dir = user.path("tourist");
    user.json(&["new", "extension", "tourist", "--dir", dir.to_str().unwrap()]);
    fs::remove_dir_all(dir.join("vendor")).unwrap();
    unpack_sdk(user, &dir.join("vendor/sdk/rust"));
    let manifest = [include_str!("tourist/althing.toml"), pinboard::MANIFEST].concat();
    fs::write(dir.join("althing.toml"), manifest).unwrap();
    let library = concat!(include_str!("tourist/lib.rs"), "mod pinboard;\n");
    fs::write(dir.join("src/lib.rs"), library).unwrap();
    let web_template = include_str!("../../templates/web/rust/src/lib.rs");
    fs::write(dir.join("src/pinboard.rs"), web_template).unwrap();
    fs::write(dir.join("src/tour.rs"), include_str!("tourist/tour.rs")).unwrap();
    fs::write(dir.join("src/filing.rs"), filing()).unwrap();
    fs::copy(checkout().join("packages/Cargo.lock"), dir.join("Cargo.lock")).unwrap();
    // Avoid the guests' target directory: they use different compiler flags and would all be rebuilt.
    share_rust_builds(&dir);
    dir
}

/// Returns the mail filing source. With `ALTHING_EXAMPLE=FILE.md`, uses `process_receipt` from that document instead,
/// changing only its import.
fn filing() -> String {
    let Some(file) = env::var_os("ALTHING_EXAMPLE") else {
        return include_str!("tourist/filing.rs").into();
    };
    let document = fs::read_to_string(file).unwrap();
    let block = document.split("```").find(|block| block.contains("fn process_receipt")).unwrap();
    let (import, code) = block.strip_prefix("rust\n").unwrap().split_once(";\n").unwrap();
    let (_, client) = import.rsplit_once("::").unwrap();
    format!(
        "use althing_sdk::extension::{{Client as {client}, *}};\n{code}\n\
         pub(crate) fn file(mail: Vec<u8>, client: &Client) -> Result<Uuid> {{ process_receipt(mail, client) }}"
    )
}

/// Checks that each mail gets an entry with the text of its own PDF, using a model that echoes its input.
fn two_mails_make_two_entries(user: &User, logged: impl Fn(&str)) {
    let texts = ["Bakery total 4.50", "Hardware total 7.00"];
    for (text, disposition) in texts.into_iter().zip(["attachment", "inline"]) {
        let mail = format!(
            "Subject: Receipt\nContent-Type: multipart/mixed; boundary=b\n\n--b\n\nThanks\n--b\n\
             Content-Type: application/pdf\nContent-Disposition: {disposition}\n\n{}\n--b--\n",
            tourist::pdf(text)
        );
        let order = format!("/orders/{disposition}.eml");
        assert_eq!(user.run_with(&["file", "put", "-", &order], mail.as_bytes()).code, 0);
        logged(&format!("done: Written {order}"));
    }
    let listed =
        user.json(&["ops", "call", "query:vdfs.list_entries.v1", r#"{"path": "/receipts"}"#]);
    let read = |entry: &Value| {
        let sidecar = |name| user.says(&["sidecar", "get", entry["path"].as_str().unwrap(), name]);
        let receipt: Value = serde_json::from_str(&sidecar("receipt.json")).unwrap();
        let text = receipt["text"].as_str().unwrap().to_owned();
        assert!(sidecar("email.json").contains(&text));
        text
    };
    let mut read: Vec<_> = listed["entries"].as_array().unwrap().iter().map(read).collect();
    read.sort();
    assert_eq!(read, texts);
}

#[test]
fn guest_built_from_the_packaged_crate_runs_on_a_node() {
    let user = User::new();
    let built = user.json(&["build", project(&user).to_str().unwrap()]);
    let model = ModelServer::start(|request| {
        json!({"text": request["messages"][1]["content"]}).to_string()
    });
    let [endpoint, name] = model.settings();
    let (_node, ready) = user.up_with(&["--set", &endpoint, "--set", &name]);
    user.json(&["extension", "install", built["component"].as_str().unwrap(), "--grant", "all"]);
    let logged = |words: &str| {
        until(words, || {
            let logs = user.says(&["extension", "logs", "tourist"]);
            assert!(logs.contains(words) || !logs.contains("panicked"), "{logs}");
            logs.contains(words).then_some(())
        });
    };
    for order in ["/orders/tour", "/orders/ocr", "/orders/flood"] {
        user.json(&["kv", "put", order, "now"]);
        logged(&format!("done: Written {order}"));
    }
    two_mails_make_two_entries(&user, logged);
    pinboard::check(&user, ready["address"].as_str().unwrap(), "tourist");
    user.json(&["extension", "disable", "tourist"]);
    logged("cleaned up after 5 orders");
    user.json(&["extension", "enable", "tourist"]);
    user.json(&["kv", "put", "/orders/panic", "now"]);
    logged("as ordered");
}
