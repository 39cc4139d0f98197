//! The manual, followed literally. The quick tier follows README.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, dead_code)]

#[path = "../common/mod.rs"]
mod common;
mod page;

use page::{commands, follow, read, root};
use std::fs;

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
    access: "docs/access.md",
    actors: "docs/actors.md",
    ai: "docs/ai.md",
    alarms: "docs/alarms.md",
    api: "docs/api.md",
    audit: "docs/audit.md",
    automations: "docs/automations.md",
    node_logs: "docs/node-logs.md",
    backup: "docs/backup.md",
    backup_schedule: "docs/backup-schedule.md",
    capsules: "docs/capsules.md",
    cluster: "docs/cluster.md",
    board_commands: "docs/commands.md",
    configuration: "docs/configuration.md",
    contract_files: "docs/contract-files.md",
    credentials: "docs/credentials.md",
    doctor: "docs/doctor.md",
    entries: "docs/entries.md",
    events: "docs/events.md",
    extension_languages: "docs/extension-languages.md",
    extensions: "docs/extensions.md",
    http: "docs/http.md",
    if_you_come_from: "docs/if-you-come-from.md",
    import: "docs/import.md",
    ingest: "docs/ingest.md",
    install: "docs/install.md",
    jobs: "docs/jobs.md",
    keys_and_values: "docs/keys-and-values.md",
    leases: "docs/leases.md",
    trash: "docs/trash.md",
    log: "docs/log.md",
    mail: "docs/mail.md",
    mcp: "docs/mcp.md",
    mail_parse: "docs/mail-parse.md",
    mqtt: "docs/mqtt.md",
    observer: "docs/observer.md",
    ocr: "docs/ocr.md",
    outbox: "docs/outbox.md",
    page: "docs/page.md",
    photos_and_vault: "docs/photos-and-vault.md",
    placement: "docs/placement.md",
    policies: "docs/policies.md",
    programs: "docs/programs.md",
    prometheus: "docs/prometheus.md",
    readings: "docs/readings.md",
    receipts: "docs/receipts.md",
    recovery_key: "docs/recovery-key.md",
    recover: "docs/recover.md",
    remote: "docs/remote.md",
    repair: "docs/repair.md",
    s3: "docs/s3.md",
    schedules: "docs/schedules.md",
    search: "docs/search.md",
    snapshots: "docs/snapshots.md",
    spokes: "docs/spokes.md",
    storage: "docs/storage.md",
    tasks: "docs/tasks.md",
    transforms: "docs/transforms.md",
    workers: "docs/workers.md",
    upgrade: "docs/upgrade.md",
    writing_extensions: "docs/writing-extensions.md",
    writing_plugins: "docs/writing-plugins.md",
    writing_programs: "docs/writing-programs.md",
    zfs: "docs/zfs.md",
}

#[test]
fn no_page_with_commands_is_left_out() {
    for entry in fs::read_dir(root().join("docs")).unwrap() {
        let name = format!("docs/{}", entry.unwrap().file_name().into_string().unwrap());
        if name.ends_with(".md") && !commands(&read(&name)).is_empty() {
            assert!(PAGES.contains(&name.as_str()), "{name}: add it to `pages!`");
        }
    }
}
