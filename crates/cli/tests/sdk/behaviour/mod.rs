//! Verifies the tables of `docs/guides/programs/languages.md` on a real node.
//!
//! Each column is one project from `althing new`, with a program from `programs/` that runs a given probe. `players`
//! starts the probes, and `rows` classifies the results.

mod page;
mod players;
mod project;
mod rows;
mod surroundings;

use althing_harness::{House, User};
use althing_testing::checkout;
use page::{Column, Kind, Language};
use project::Project;
use rows::{Evidence, ROWS};
use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::symlink,
    panic::{AssertUnwindSafe, catch_unwind},
};

#[test]
fn languages_guide_has_a_column_for_each_template() {
    let names = |folder: &str| {
        let folder = checkout().join("crates/cli/templates").join(folder);
        let entries = fs::read_dir(folder).unwrap().map(Result::unwrap);
        let folders = entries.filter(|entry| entry.path().is_dir());
        folders.map(|entry| entry.file_name().into_string().unwrap()).collect::<Vec<_>>()
    };
    let languages =
        |kind: String| names(&kind).into_iter().map(move |language| format!("{kind}/{language}"));
    // `web` holds variants of the extension templates, and `app` bundles of the other kinds.
    let kinds = names("").into_iter().filter(|name| name != "web" && name != "app");
    let templates: BTreeSet<_> = kinds.flat_map(languages).collect();
    let columns = page::columns().into_iter().filter(|column| !column.switches_wasi_off);
    let columns = columns.map(|it| format!("{}/{}", it.kind.name(), it.language.name()));
    assert_eq!(columns.collect::<BTreeSet<_>>(), templates);
}

#[test]
fn rust() {
    play(Language::Rust);
}

#[test]
fn python() {
    play(Language::Python);
}

#[test]
fn javascript() {
    play(Language::JavaScript);
}

/// Checks all table columns for `language` and panics with a list of the incorrect cells.
fn play(language: Language) {
    let house = house();
    let mut faults = Vec::new();
    for column in page::columns().iter().filter(|column| column.language == language) {
        // A command that fails in one column must not hide the other columns.
        let found = catch_unwind(AssertUnwindSafe(|| wrong_cells(&house, column)));
        faults.extend(found.unwrap_or_else(|_| vec![format!("{column}: panicked, see above")]));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n\n"));
}

/// Starts a node with a worker, a simulated board and a file holding the 100-entry test data.
fn house() -> House {
    let user = User::new();
    user.says(&["init"]);
    user.write("data/config/host.toml", "[node]\nlabels = { name = 'box' }\n[worker]");
    user.decline_shipped_plugins();
    fs::create_dir(user.path("data/plugins/interpreters")).unwrap();
    let interpreter = checkout().join("target/plugins/python.wasm");
    symlink(interpreter, user.path("data/plugins/interpreters/python.wasm")).unwrap();
    let house = House::of(user, &["--board", "simulated", "--set", "polling.interval_seconds=1"]);
    house.soon("role add worker worker@box", "role worker");
    house.says("grant worker@box sys/get --prefix /notes");

    let entry = "Käse 🌻 Brot.".repeat(41);
    assert!(100 * entry.len() >= 64 << 10);
    let page = format!("{entry}\n").repeat(100);
    house.user.write("page", &page);
    house.put("/notes/page", page);
    house
}

fn wrong_cells(house: &House, column: &Column) -> Vec<String> {
    let project = Project::new(house, column);
    let evidence = Evidence::gather(&project);
    let cells = ROWS.iter().zip(&column.cells);
    let faults = cells.filter_map(|(row, written)| {
        let seen = match (row.judge)(&evidence) {
            Some(word) if word == *written => return None,
            Some(word) => format!("`{word}`"),
            None => "something that has no word".to_owned(),
        };
        let details = evidence.details(row);
        Some(format!("{column}, {}: the page says `{written}`, saw {seen}\n{details}", row.name))
    });
    faults.chain(fault_beside_the_table(&project)).collect()
}

/// Checks the claims below the guide's tables that need another build. Modifies the project.
fn fault_beside_the_table(project: &Project) -> Option<String> {
    let column = project.column;
    let (ran, remedy) = match (column.language, column.kind) {
        (Language::JavaScript, Kind::Contract) => return fault_of_async_migration(project),
        (Language::Python, Kind::Driver) => {
            project.edit("plugin.py", "def poll", "async def poll");
            (project.build(), "remove `async`")
        }
        (Language::Rust, Kind::Actor) => {
            project.append("Cargo.toml", "[package.metadata.althing]\nwasi = true\n");
            project.add_uuid();
            (project.build(), "remove `wasi = true`")
        }
        _ => return None,
    };
    let is_refused = ran.code != 0 && ran.err.contains(remedy);
    (!is_refused).then(|| format!("{column}: the build must fail with {remedy:?}: {ran:?}"))
}

/// Checks that an upgrade with an async migration fails and leaves the old version and its keys intact.
fn fault_of_async_migration(project: &Project) -> Option<String> {
    let last = || project.house.run(&format!("query {} last", project.name));
    let before = last();
    project.write("app.js", &project.program("migration"));
    project.edit("althing.toml", "0.1.0", "0.2.0");
    let built = project.build();
    assert_eq!(built.code, 0, "{built:?}");
    let upgrade = project.house.run(&format!("upgrade {}", project.file()));
    let after = last();
    let is_refused = upgrade.code != 0 && upgrade.err.contains("remove `async`");
    let is_kept = after.code == 0 && after.out == before.out;
    (!is_refused || !is_kept).then(|| format!("async migrate: {upgrade:?}\n{before:?}\n{after:?}"))
}
