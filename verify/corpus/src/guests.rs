//! Loads scenario guests from corpus WAT files or built components.

use crate::{Corpus, read};
use althing_protocol::Hash;
use anyhow::{Context, Result};
use serde::{Deserialize, de};
use std::path::Path;
use wit_parser::Resolve;

/// A guest reference in a scenario: `NAME.wat` or `built:NAME`.
#[derive(Clone, Debug)]
pub(crate) enum Guest {
    /// A WAT file in `verify/corpus/guests`.
    Text(String),
    /// `target/guests/NAME.wasm`.
    Built(String),
}

impl<'de> Deserialize<'de> for Guest {
    fn deserialize<D: de::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        match text.strip_prefix("built:") {
            Some(name) => Ok(Self::Built(name.to_owned())),
            None if text.ends_with(".wat") => Ok(Self::Text(text)),
            None => Err(de::Error::custom(format!(
                "guest {text:?}: wants NAME.wat of verify/corpus/guests, or built:NAME of target/guests"
            ))),
        }
    }
}

impl Guest {
    /// Returns the component and its hash in the log. A WAT guest uses the hash of its source, so that the log does not
    /// depend on the tools that assemble it.
    pub(crate) fn load(&self, corpus: &Corpus) -> Result<(Hash, Vec<u8>)> {
        match self {
            Self::Built(name) => {
                let path = corpus.root.join("target/guests").join(name).with_extension("wasm");
                let component = read(&path).context("`cargo xtask guests` builds them")?;
                Ok((Hash::of(&component), component))
            }
            Self::Text(name) => {
                let text = read(&corpus.root.join("verify/corpus/guests").join(name))?;
                let component = component(&String::from_utf8(text.clone())?, corpus)
                    .with_context(|| format!("in verify/corpus/guests/{name}"))?;
                Ok((Hash::of(&text), component))
            }
        }
    }
}

/// Maps the import names used in WAT to interface, function and signature. Only those that a guest mentions are
/// imported.
type Imports = &'static [(&'static str, &'static str, &'static str, &'static str)];

/// The template that turns one kind of WAT guest into a component.
struct Shape {
    /// The package in `wit` that defines the worlds, and the suffix of each world's name.
    package: &'static str,
    imports: Imports,
    prelude: &'static str,
}

const CONTRACT: Shape = Shape {
    package: "contract",
    imports: &[
        ("$get", "db", "get", "(param i32 i32 i32)"),
        ("$put", "db", "put", "(param i32 i32 i32 i32 i32)"),
        ("$delete", "db", "delete", "(param i32 i32 i32)"),
        ("$scan", "db", "scan", "(param i32 i32 i32 i32 i32 i32 i32 i32 i32 i32 i32)"),
        ("$delete_prefix", "db", "delete-prefix", "(param i32 i32 i32 i32)"),
        ("$caller", "context", "caller", "(param i32)"),
        ("$author", "context", "author", "(param i32)"),
        ("$index", "context", "index", "(result i64)"),
        ("$timestamp", "context", "timestamp-us", "(result i64)"),
        ("$seed", "context", "seed", "(param i32)"),
        ("$program", "context", "program", "(param i32)"),
        ("$emit", "events", "emit", "(param i32 i32 i32 i32 i32)"),
        ("$log", "log", "log", "(param i32 i32 i32)"),
        ("$hash", "crypto", "hash", "(param i32 i32 i32 i32)"),
        ("$verify", "crypto", "verify-signature", "(param i32 i32 i32 i32 i32 i32) (result i32)"),
        ("$call_program", "programs", "call", "(param i32 i32 i32 i32 i32 i32 i32)"),
        ("$query_program", "programs", "query", "(param i32 i32 i32 i32 i32 i32 i32)"),
        ("$stat", "capsules", "stat", "(param i32 i32 i32)"),
        ("$hold", "capsules", "hold", "(param i32 i32 i32)"),
        ("$release", "capsules", "release", "(param i32 i32 i32)"),
        ("$open", "capsules", "open", "(param i32 i32 i32)"),
        ("$read", "capsules", "read", "(param i32 i32 i32)"),
        ("$seek", "capsules", "seek", "(param i32 i64 i32)"),
        ("$close", "capsules", "close", "(param i32 i32)"),
        ("$create", "capsules", "create", "(param i32)"),
        ("$write", "capsules", "write", "(param i32 i32 i32 i32)"),
        ("$finish", "capsules", "finish", "(param i32 i32)"),
        ("$get_row", "tables", "get", "(param i32 i32 i32 i32 i32)"),
        ("$insert_row", "tables", "insert", "(param i32 i32 i32 i32 i32)"),
        ("$put_row", "tables", "put", "(param i32 i32 i32 i32 i32)"),
        ("$update_row", "tables", "update", "(param i32 i32 i32 i32 i32 i32 i32)"),
        ("$delete_row", "tables", "delete", "(param i32 i32 i32 i32 i32)"),
        ("$page_rows", "tables", "page", "(param i32 i32 i32 i32 i32)"),
        ("$later_call", "later", "call", "(param i32 i32 i64 i32 i32 i32 i32 i32)"),
        ("$later_job", "later", "job", "(param i32 i32 i32 i32 i32 i32 i32 i32 i32)"),
        ("$later_cancel", "later", "cancel", "(param i32 i32 i32)"),
        ("$person", "people", "caller", "(param i32)"),
        ("$has_role", "people", "has-role", "(param i32 i32) (result i32)"),
        ("$step_cursor", "steps", "cursor", "(param i32)"),
        ("$continue_at", "steps", "continue-at", "(param i32 i32 i32)"),
    ],
    prelude: include_str!("../guests/prelude-contract.wat"),
};

const ACTOR: Shape = Shape {
    package: "actor",
    imports: &[
        ("$log", "host", "log", "(param i32 i32)"),
        ("$send", "host", "send", "(param i32 i32 i32 i32)"),
    ],
    prelude: include_str!("../guests/prelude-actor.wat"),
};

const PLACEMENT: Shape = Shape { package: "placement", imports: &[], prelude: "" };

/// Code shared by all WAT guests. Imports write their results to `$ret`. Memory below 1,024 belongs to the prelude, and
/// memory from 128 KiB up holds inputs.
const PRELUDE: &str = include_str!("../guests/prelude.wat");

/// Files in `verify/corpus/guests` that are included in other guests.
pub(crate) const PRELUDE_FILES: [&str; 3] =
    ["prelude.wat", "prelude-contract.wat", "prelude-actor.wat"];

/// Builds a component from the WAT fields of a core module. These must define `$run (param $method i32 i32) (param
/// $args i32 i32) (result i32)`, or `$decide`, or the actor functions.
fn component(text: &str, corpus: &Corpus) -> Result<Vec<u8>> {
    let named = |name: &str| {
        text.split(|c: char| c.is_whitespace() || "()".contains(c)).any(|word| word == name)
    };
    let shape = match (named("$handle"), named("$decide")) {
        (true, _) => &ACTOR,
        (false, true) => &PLACEMENT,
        (false, false) => &CONTRACT,
    };
    let package = shape.package;
    let imports: String = shape
        .imports
        .iter()
        .filter(|(name, ..)| named(name))
        .map(|(name, interface, function, signature)| {
            format!(
                "(import \"althing:{package}/{interface}@0.1.0\" \"{function}\" \
                 (func {name} {signature}))\n"
            )
        })
        .collect();
    let module = wat::parse_str(format!("(module {imports} {PRELUDE} {} {text})", shape.prelude))?;
    let migrating = if text.contains("/migration@") { "migrating-" } else { "" };
    let variants = [("/tables@", "full-"), ("/capsules@", "capsule-")];
    let variant =
        variants.iter().find(|(import, _)| imports.contains(import)).map_or("", |it| it.1);
    let world = format!("{migrating}{variant}{package}");
    encode(module, &world, &corpus.root.join("wit").join(package))
}

fn encode(mut module: Vec<u8>, world: &str, wit: &Path) -> Result<Vec<u8>> {
    let mut resolve = Resolve::default();
    let (package, _) = resolve.push_dir(wit)?;
    let world = resolve.select_world(&[package], Some(world))?;
    let encoding = wit_component::StringEncoding::UTF8;
    wit_component::embed_component_metadata(&mut module, &resolve, world, encoding)?;
    wit_component::ComponentEncoder::default().module(&module)?.validate(true).encode()
}
