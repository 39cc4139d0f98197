//! The slow tier's test groups and their requirements.

use super::{
    clients, lints, mcp, packages, s3,
    steps::{BUILD_ALTHING, BUILD_PROGRAMS, Step, Work, build, tests},
    suite::{Part, part, rest},
    workspace,
};
use crate::{
    Result,
    counts::Tested,
    guests,
    tools::{
        self, BUILDAH, CHROMIUM, DOVECOT, IP, JAVA, MICROMAMBA, MODELS, MOSQUITTO, NEXTEST, NODE,
        PHONE, PODMAN, PROMETHEUS, PROXIES, PYTHON, S3_CLIENTS, UTILITIES, WASI, WEBDAV_CLIENTS,
        WEBKIT,
    },
};

/// Start order when there is no time budget: core groups first, then longest first.
pub(super) const ALL: &[&Step] = &[
    &CORE_FAULTS,
    &CORE_RELEASES,
    &PAGE,
    &LANGUAGES,
    &COMMANDS,
    &CLUSTER,
    &FILES,
    &EXTENSIONS,
    &APPS,
    &MANUAL,
    &SENSORS,
    &JOBS,
    &OPERATION,
    &S3,
    &WEBDAV,
    &BENCH,
    &GUESTS,
    &CLIENTS,
    &CONTAINERS,
    &MAIL,
    &WASI_COMMANDS,
    &OCR,
    &MCP,
    &SDKS,
    &LICENCES,
    &PATCHES,
];

const CORE_FAULTS: Step = suite(
    "slow tests: core faults",
    &[
        part("faults", "killed::"),
        part("faults", "linearizable::"),
        part("faults", "severed::"),
        part("faults", "survival::old_copies::"),
        part("faults", "capsules::power::"),
        part("faults", "disks::"),
        part("faults", "care::backup::"),
    ],
)
.guests(&["guests/placement"])
.needs(&[UTILITIES]);

const CORE_RELEASES: Step = suite("slow tests: core releases", &[part("commands", "releases::")])
    .after(&[&BUILD_PROGRAMS])
    .guests(&["guests/placement", "guests/relay", "guests/wc", "extensions/receipts"])
    .needs(&[UTILITIES, MOSQUITTO]);

const CLUSTER: Step = suite("slow tests: cluster", &[rest("faults")])
    .guests(&[
        "guests/ledger",
        "guests/placement",
        "plugins/bme280",
        "extensions/vault",
        "tasks/task-probe",
    ])
    .needs(&[UTILITIES])
    .optional(
        5,
        &[
            "crates/core",
            "crates/features/address",
            "crates/node/src/house",
            "crates/cli/tests/faults",
        ],
    );

const OPERATION: Step = suite("slow tests: operation", &[part("faults", "care::")])
    .after(&[&BUILD_PROGRAMS])
    .guests(guests::ALL)
    .needs(&[UTILITIES])
    .optional(
        4,
        &["crates/features/backup", "crates/node", "dist", "crates/cli/tests/faults/care"],
    );

const FILES: Step = suite("slow tests: files", &[rest("capsules"), part("faults", "capsules::")])
    .after(&[&BUILD_PROGRAMS])
    .guests(&["guests", "transforms"])
    .needs(&[JAVA, UTILITIES])
    .optional(
        7,
        &[
            "crates/host/capsules",
            "crates/host/chunks",
            "crates/host/keys",
            "crates/host/vdfs",
            "crates/features/downloads",
            "crates/features/media",
            "crates/tools/ingest",
            "crates/cli/tests/*capsules*",
        ],
    );

const WEBDAV: Step = suite(
    "slow tests: webdav",
    &[part("capsules", "webdav::"), part("faults", "survival::address::webdav::")],
)
.after(&[&BUILD_PROGRAMS])
.needs(&[WEBDAV_CLIENTS, PHONE])
.optional(4, &["*/webdav*", "crates/host/capsules", "docs/guides/files/drive.md"]);

const EXTENSIONS: Step =
    suite("slow tests: extensions", &[part("faults", "extensions::"), part("faults", "outside::")])
        .after(&[&BUILD_PROGRAMS])
        .guests(&["extensions", "guests/zfs", "transforms/redact"])
        .needs(&[UTILITIES, PYTHON, NODE, MODELS])
        .optional(
            4,
            &[
                "*/extensions/*",
                "crates/features/ai",
                "crates/host/outbound",
                "crates/cli/tests/faults/outside",
            ],
        );

const APPS: Step =
    suite("slow tests: apps", &[part("faults", "apps::"), part("faults", "greedy::")])
        .guests(&["foreign/axum", "foreign/hello", "foreign/python", "foreign/hono"])
        .needs(&[UTILITIES])
        .optional(8, &["*/apps*", "crates/features/extensions", "crates/cli/tests/foreign"]);

const MAIL: Step =
    suite("slow tests: mail", &[part("faults", "outside::mail::"), part("manual", "mail")])
        .after(&[&BUILD_PROGRAMS])
        .guests(&["extensions/probe", "extensions/receipts"])
        .needs(&[UTILITIES, DOVECOT, MODELS])
        .optional(3, &["*/mail*"]);

const JOBS: Step = suite("slow tests: jobs", &[rest("jobs"), part("faults", "jobs::")])
    .guests(&["tasks", "extensions/probe", "guests/counter"])
    .needs(&[UTILITIES])
    .optional(4, &["*/jobs/*", "*/tasks/*"]);

const WASI_COMMANDS: Step =
    suite("slow tests: wasi", &[part("jobs", "wasi::"), part("manual", "wasi")])
        .needs(&[UTILITIES, WASI])
        .optional(3, &["*/wasi*"]);

const SENSORS: Step =
    suite("slow tests: sensors", &[rest("house"), rest("broker"), rest("modules")])
        .guests(&["guests/token", "extensions/probe", "plugins"])
        .needs(&[UTILITIES, MOSQUITTO, PROMETHEUS, NODE])
        .optional(
            5,
            &[
                "crates/features/alarms",
                "crates/features/automations",
                "crates/features/board",
                "crates/features/drivers",
                "crates/features/extensions",
                "crates/features/mqtt",
                "crates/features/readings",
                "crates/features/spokes",
                "crates/cli/tests/house",
                "docs/examples",
            ],
        );

const COMMANDS: Step = suite("slow tests: commands", &[rest("commands")])
    .after(&[&BUILD_PROGRAMS])
    .guests(&["guests", "plugins/python", "extensions/receipts"])
    .needs(&[UTILITIES, MODELS])
    .optional(9, &["crates/cli/src", "crates/cli/templates", "crates/cli/tests/commands"]);

const MANUAL: Step = suite("slow tests: manual", &[rest("manual")])
    .after(&[&BUILD_PROGRAMS])
    .guests(guests::ALL)
    .needs(&[UTILITIES, MODELS, NODE])
    .optional(5, &["docs"]);

const CONTAINERS: Step = suite("slow tests: containers", &[part("manual", "containers::")])
    .after(&[&BUILD_PROGRAMS])
    .needs(&[UTILITIES, BUILDAH, PODMAN])
    .optional(4, &["Containerfile", "dist", "*/container*", "crates/cli/src/commands/up.rs"]);

const LANGUAGES: Step = suite("slow tests: languages", &[rest("sdk")])
    .after(&[&BUILD_PROGRAMS])
    .guests(&["plugins/python"])
    .needs(&[tools::RUST_WASM, NODE])
    .optional(13, &["sdk", "wit", "crates/tools/packaging", "crates/cli/tests/sdk"]);

const OCR: Step = suite("slow tests: ocr", &[rest("ocr")])
    .after(&[&BUILD_PROGRAMS])
    .guests(&["extensions/receipts", "transforms/redact"])
    .needs(&[UTILITIES, MODELS])
    .optional(3, &["crates/models", "*/ocr/*"]);

const PAGE: Step = tests("page", workspace::page)
    .after(&[&BUILD_PROGRAMS])
    .guests(guests::ALL)
    .needs(&[UTILITIES, CHROMIUM, WEBKIT, PHONE, PROXIES, MOSQUITTO, MODELS])
    .wants(&[IP])
    .optional(
        35,
        &[
            "dashboard",
            "crates/features/apps",
            "docs/examples/booking",
            "docs/examples/shopping",
            "docs/guides/people/proxy.md",
        ],
    );

const S3: Step = tests("s3", s3::test)
    .after(&[&BUILD_ALTHING])
    .guests(&["guests/zfs", "transforms"])
    .needs(&[PYTHON, NODE, S3_CLIENTS, MICROMAMBA])
    .optional(6, &["crates/features/s3"]);

const BENCH: Step = tests("bench, a glimpse", workspace::bench)
    .after(&[&BUILD_PROGRAMS])
    .guests(guests::ALL)
    .needs(&[UTILITIES, MODELS, DOVECOT, S3_CLIENTS, tools::RUST_WASI])
    .optional(9, &["verify/bench"]);

const CLIENTS: Step = tests("clients", clients::test)
    .after(&[&BUILD_ALTHING])
    .guests(&["guests/counter", "guests/ledger"])
    .needs(&[PYTHON, NODE])
    .optional(5, &["clients", "crates/operations", "crates/*/api.rs"]);

const MCP: Step = tests("mcp", mcp::test)
    .after(&[&BUILD_ALTHING])
    .needs(&[PYTHON])
    .optional(2, &["crates/features/mcp"]);

const GUESTS: Step = tests("tests of the guests", packages::test)
    .after(&[&BUILD_ALTHING])
    .guests(&["guests", "transforms"])
    .optional(6, &["packages", "sdk"]);

const SDKS: Step = tests("tests of the SDKs", packages::test_sdks)
    .after(&[&BUILD_ALTHING])
    .guests(&["guests/counter-js", "guests/counter-python"])
    .optional(2, &["sdk"]);

const LICENCES: Step =
    build("licences and advisories", lints::deny).optional(1, &["Cargo.lock", "deny.toml"]);

const PATCHES: Step = tests("patches of the engine", lints::patches).optional(1, &["Cargo.lock"]);

const fn suite(name: &'static str, parts: &'static [Part]) -> Step {
    // Without `ip`, network tests are reported as not run.
    Step::new(name, Work::Suite(parts)).after(&[&BUILD_ALTHING]).wants(&[NEXTEST, IP])
}

/// Installs the tools of all groups.
pub(super) fn provide_tools() -> Result<Tested> {
    let missing =
        tools::provide(ALL.iter().flat_map(|group| group.needs.iter().chain(group.wants)));
    if missing.is_empty() {
        Ok(Tested::default())
    } else {
        Err("install the missing tools above".into())
    }
}
