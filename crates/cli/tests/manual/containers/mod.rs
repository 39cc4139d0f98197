//! Packs the binaries under test as `cargo xtask dist` does, and runs the image by the manual's commands.

mod host;

use althing_harness::{Network, present_binary};
use althing_testing::checkout;
use host::Host;
use std::{fs, process::Command};
use tempfile::NamedTempFile;

const PAGE: &str = "docs/operate/container.md";
const ALTHING: &str = "podman exec -i althing althing";
const LOG: &str = "podman logs althing 2>&1";
const HEALTH: &str = "podman healthcheck run althing";

fn pack() -> NamedTempFile {
    let archive = NamedTempFile::new().unwrap();
    let althing = present_binary();
    let mut pack = Command::new(checkout().join("dist/pack-image.sh"));
    pack.arg(if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" });
    pack.arg(&althing).arg(althing.with_file_name("althing-models")).arg(archive.path());
    assert!(pack.status().unwrap().success());
    archive
}

/// The command that runs a container in the foreground.
fn once(options: &str) -> String {
    format!("podman run --rm -e ALTHING_NODE_ADDRESS=auto {options} localhost/althing")
}

fn start(host: &Host<'_>) {
    host.follow(PAGE, "Start the node");
    host.soon_says(HEALTH, "");
}

fn word_after<'a>(text: &'a str, marker: &str) -> &'a str {
    let (_, rest) = text.split_once(marker).expect(text);
    rest.split_whitespace().next().unwrap()
}

#[test]
fn three_containers_form_a_realm_and_replacing_one_loses_nothing() {
    let image = pack();
    let network = Network::of(3);
    let nas = Host::new(&network, 0, "nas", image.path());
    let mut attic = Host::new(&network, 1, "attic", image.path());
    let mut desk = Host::new(&network, 2, "desk", image.path());
    nas.follow(PAGE, "Load the image");
    nas.follow(PAGE, "Create a realm");
    nas.refuses(
        &once("-v althing:/data -e ALTHING_NODE_ADDRESS="),
        "ALTHING_NODE_ADDRESS: is not set",
    );
    start(&nas);
    let signed_in = nas.follow(PAGE, "Sign in");
    assert!(signed_in.contains(&format!("{}/#token=", nas.url())), "{signed_in}");
    let token = word_after(&signed_in, "/#token=");
    nas.follow(PAGE, "Install an app");
    let installer = format!("{} --token-file installer.token", present_binary().display());
    nas.says(&format!("{installer} kv put /.althing/trial yes"));
    nas.says(&format!("{installer} kv delete /.althing/trial"));
    for host in [&mut attic, &mut desk] {
        host.follow(PAGE, "Load the image");
        host.invitation = word_after(&nas.follow(PAGE, "Add a machine"), "althing join").into();
        start(host);
        host.soon_says(LOG, "This machine is an owner");
        assert!(!host.says(LOG).contains(&host.invitation));
    }
    nas.soon_says(&format!("{ALTHING} status --without attic"), "everything keeps working");

    attic.says(&format!("echo before | {ALTHING} file put - /before"));
    attic.says("podman kill althing; podman rm --force althing");
    nas.soon_says(&format!("echo during | {ALTHING} file put - /during"), "put 1 file");
    // The spent invitation is still set, and must not turn an empty volume into a member.
    attic.refuses(&once(r#"-v empty:/data -e ALTHING_JOIN="$INVITATION""#), "invit");
    attic.says(&once("-v other:/data -e ALTHING_CREATE=other"));
    attic.refuses(&once(r#"-v other:/data -e ALTHING_JOIN="$INVITATION""#), "is for realm");
    attic.name = "another-container";
    start(&attic);
    nas.soon_says(&format!("{ALTHING} status --without nas"), "everything keeps working");
    let members = attic.says(&format!("{ALTHING} members"));
    assert!(members.contains("host=attic") && !members.contains(attic.name), "{members}");

    nas.says("podman rm --force althing");
    attic.soon_says(&format!("{ALTHING} file get /before"), "before");
    attic.soon_says(&format!("{ALTHING} file get /during"), "during");
    for host in [&attic, &desk] {
        let curl = format!("curl -fsSk --noproxy '*' -H 'Authorization: Bearer {token}'");
        nas.soon_says(&format!("{curl} {}/v1/operations", host.url()), "kv.put");
    }

    desk.says("podman rm --force althing");
    attic.soon_says(&format!("! {HEALTH}"), "unhealthy");
}

#[test]
fn one_container_guards_its_volume_and_secrets_and_restores_its_backup() {
    let image = pack();
    let network = Network::of(1);
    let host = Host::new(&network, 0, "nas", image.path());
    host.follow(PAGE, "Load the image");
    refuses_a_missing_volume(&host);
    runs_as_any_user_without_logging_secrets(&host);
    restores_a_backup(&host);
}

fn refuses_a_missing_volume(host: &Host<'_>) {
    for options in ["", "--read-only", "-e ALTHING_CREATE=home", "-e ALTHING_JOIN=token"] {
        host.refuses(&once(options), "no volume is mounted");
    }
    host.refuses(&format!("{} init", once("")), "no disk is mounted");
    host.refuses(&format!("{} key new mine", once("--read-only")), "XDG_CONFIG_HOME");
    host.refuses(&once("-v empty:/data"), "its volume or disk is missing");
    host.refuses(&once("-v empty:/data -e ALTHING_CREATE=a -e ALTHING_JOIN=b"), "both are set");
    host.says("mkdir -m 755 of-root");
    host.refuses(&once("-v ./of-root:/data -e ALTHING_CREATE=home"), "user 1000 cannot write");
}

fn runs_as_any_user_without_logging_secrets(host: &Host<'_>) {
    host.says("install -d -o 1026 -g 100 share backup");
    // A terminal's output is logged too. Unlike podman, Docker adds no /tmp to a read-only root.
    let options = "--tty --user 1026:100 --read-only --read-only-tmpfs=false --cap-drop all \
                   -v ./share:/data -v ./backup:/backup -e ALTHING_NODE_ADDRESS=auto";
    let create = once(&format!("{options} -e ALTHING_CREATE=home"));
    let mut log = host.says(&create);
    host.refuses(&format!("{create} >&2"), "remove the variable");
    let nested = once("--user 1026:100 -v ./share/node:/data -e ALTHING_CREATE=second");
    host.refuses(&nested, "set ALTHING_DATA=/data");
    for name in ["--hostname first", "", r#"-e ALTHING_NODE_LABELS='{gpu="yes"}'"#] {
        host.says(&format!(
            "podman run -d --replace --name althing {name} {options} localhost/althing"
        ));
        host.soon_says(HEALTH, "");
        host.soon_says(&format!("{ALTHING} members"), "host=first");
        host.soon_says(LOG, "/data/node");
        log += &host.says(LOG);
    }
    let page = host.says(&format!("{ALTHING} page"));
    assert!(!log.contains(word_after(&page, "#token=")), "{log}");
    let created = host.says(&format!("{} init", once("--tty -v by-init:/data")));
    assert!(!created.contains("Write the words down"), "{created}");
    // This fails if the realm has a key already, so no words can have been logged.
    host.says(&format!("{ALTHING} key recovery >words.txt"));
}

fn restores_a_backup(host: &Host<'_>) {
    host.says(&format!("echo beach | {ALTHING} file put - /photos/note.txt"));
    for put in ["file put - /photos/note.txt", "kv put /note @-"] {
        host.refuses(&format!("echo lost | podman exec althing althing {put}"), "add -i");
    }
    host.refuses(&format!("{ALTHING} backup /dev/shm/althing/"), "would be deleted with it");
    assert!(host.says(&format!("{ALTHING} backup /data/backup/ 2>&1")).contains("own volume"));
    host.soon_says(&format!("{ALTHING} status"), "does not count");
    host.follow(PAGE, "Back up");
    host.soon_says(&format!("{ALTHING} status"), "on the same disk as the data");
    host.says(&format!("{ALTHING} restore /backup/althing/ --dry-run --words - <words.txt"));
    assert_eq!(host.says("podman stop althing >&2; podman wait althing").trim(), "0");
    host.says("podman rm althing");

    host.follow("docs/install.md", "Open a backup without Linux");
    assert_eq!(fs::read_to_string(host.path("restored/photos/note.txt")).unwrap(), "beach\n");

    host.says("chown -R 1000 backup");
    host.follow(PAGE, "Restore");
    start(host);
    host.soon_says(&format!("{ALTHING} file get /photos/note.txt"), "beach");
}
