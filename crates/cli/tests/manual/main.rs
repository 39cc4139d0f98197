//! Runs the commands in the manual exactly as written. The quick tier covers the README.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod containers;

use althing_harness::page::{commands, follow, pages_in, read};

macro_rules! pages {
    ($($test:ident: $page:literal,)*) => {
        const PAGES: &[&str] = &[$($page),*];
        $(
            #[test]
            fn $test() {
                follow($page);
            }
        )*
    };
}

pages! {
    ai: "docs/guides/extensions/ai.md",
    apps: "docs/guides/extensions/apps.md",
    events: "docs/guides/extensions/events.md",
    extension_languages: "docs/guides/extensions/extension-languages.md",
    extensions: "docs/guides/extensions/extensions.md",
    http: "docs/guides/extensions/http.md",
    mail: "docs/guides/extensions/mail.md",
    ocr: "docs/guides/extensions/ocr.md",
    receipts: "docs/guides/extensions/receipts.md",
    webhooks: "docs/guides/extensions/webhooks.md",
    writing_extensions: "docs/guides/extensions/writing-extensions.md",
    capsules: "docs/guides/files/capsules.md",
    drive: "docs/guides/files/drive.md",
    ingest: "docs/guides/files/ingest.md",
    phone: "docs/guides/files/phone.md",
    photos: "docs/guides/files/photos.md",
    placement: "docs/guides/files/placement.md",
    policies: "docs/guides/files/policies.md",
    s3: "docs/guides/files/s3.md",
    transforms: "docs/guides/files/transforms.md",
    trash: "docs/guides/files/trash.md",
    zfs: "docs/guides/files/zfs.md",
    jobs: "docs/guides/jobs/jobs.md",
    outbox: "docs/guides/jobs/outbox.md",
    tasks: "docs/guides/jobs/tasks.md",
    workers: "docs/guides/jobs/workers.md",
    credentials: "docs/guides/other-systems/credentials.md",
    mcp: "docs/guides/other-systems/mcp.md",
    mqtt: "docs/guides/other-systems/mqtt.md",
    prometheus: "docs/guides/other-systems/prometheus.md",
    access: "docs/guides/people/access.md",
    page: "docs/guides/people/page.md",
    remote: "docs/guides/people/remote.md",
    sharing: "docs/guides/people/sharing.md",
    actors: "docs/guides/programs/actors.md",
    contract_files: "docs/guides/programs/contract-files.md",
    keys_and_values: "docs/guides/programs/keys-and-values.md",
    later_work: "docs/guides/programs/later-work.md",
    leases: "docs/guides/programs/leases.md",
    migrations: "docs/guides/programs/migrations.md",
    programs: "docs/guides/programs/programs.md",
    tables: "docs/guides/programs/tables.md",
    wasi: "docs/guides/programs/wasi.md",
    writing_programs: "docs/guides/programs/writing-programs.md",
    alarms: "docs/guides/sensors/alarms.md",
    devices: "docs/guides/sensors/devices.md",
    automations: "docs/guides/sensors/automations.md",
    readings: "docs/guides/sensors/readings.md",
    spokes: "docs/guides/sensors/spokes.md",
    writing_plugins: "docs/guides/sensors/writing-plugins.md",
    if_you_come_from: "docs/if-you-come-from.md",
    install: "docs/install.md",
    backup: "docs/operate/backup.md",
    cluster: "docs/operate/cluster.md",
    doctor: "docs/operate/doctor.md",
    log: "docs/operate/log.md",
    observer: "docs/operate/observer.md",
    old_copies: "docs/operate/old-copies.md",
    recover: "docs/operate/recover.md",
    repair: "docs/operate/repair.md",
    upgrade: "docs/operate/upgrade.md",
    api: "docs/reference/api.md",
    configuration: "docs/reference/configuration.md",
    tutorial: "docs/tutorial/README.md",
    booking: "docs/tutorial/booking.md",
    shopping_list: "docs/tutorial/shopping-list.md",
}

#[test]
fn every_page_with_commands_is_tested() {
    for name in pages_in("docs") {
        if !name.starts_with("docs/internals/") && !commands(&read(&name)).is_empty() {
            assert!(PAGES.contains(&name.as_str()), "{name}: add it to `pages!`");
        }
    }
}

#[test]
fn shopping_list_is_shown_in_full_and_has_under_60_lines() {
    let page = read("docs/tutorial/shopping-list.md");
    let mut lines = 0;
    for name in ["althing.toml", "app.js", "tests/app.test.js"] {
        let source = read(&format!("docs/examples/shopping-start/{name}"));
        assert!(page.contains(&source), "{name}: differs from the tutorial");
        lines += source.lines().count();
    }
    assert!(lines < 60, "{lines} lines");
    let screen = read("docs/examples/shopping/screen.js");
    assert!(page.contains(&screen), "screen.js: differs from the tutorial");
}

#[test]
fn booking_system_has_at_most_200_lines_without_its_tests() {
    let files = [
        "althing.toml",
        "contract/app.js",
        "extension/app.js",
        "screen/index.html",
        "screen/screen.js",
    ];
    let sources = files.map(|name| read(&format!("docs/examples/booking/{name}"))).concat();
    assert!(sources.lines().count() <= 200, "{} lines", sources.lines().count());
}
