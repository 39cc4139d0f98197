//! The owner's selection of enabled tools, stored as JSON under one key.

use crate::names::Catalog;
use althing_operations::{Descriptor, OperationKind, text::on_one_line};
use althing_protocol::{Error, Result};
use althing_realm::{Realm, View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(crate) const KEY: &str = "/.althing/mcp/picks";
/// Maximum number of names and patterns in the selection.
const PICKS_MAX: usize = 512;
/// Maximum length of an unknown tool name quoted in an error.
pub(crate) const SHOWN_CHARS_MAX: usize = 80;

/// Tools enabled by default. They work on realm content, and none is meant to change rules or reveal secrets.
const DEFAULT: &[&str] = &[
    "actor_list",
    "actor_send",
    "actor_state",
    "ai_*",
    "alarm_list",
    "capsule_list",
    "capsule_put",
    "capsule_read",
    "house_show",
    "jobs_dispatch",
    "jobs_list",
    "jobs_show",
    "jobs_types",
    "kv_*",
    "program_call",
    "program_describe",
    "program_list",
    "program_query",
    "readings_history",
    "readings_list",
    "vdfs_*",
];

/// Queries that store capsules on request. Clients run read-only tools without asking the user.
const STORING_QUERIES: [&str; 1] = ["query:mail.parse.v1"];

/// Returns whether `operation` is read-only for every input.
pub(crate) fn only_reads(operation: &Descriptor) -> bool {
    operation.kind == OperationKind::Query && !STORING_QUERIES.contains(&operation.name.as_str())
}

/// The tools that the realm offers to each token whose grants allow them.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "McpPicks")]
pub struct Picks {
    /// Names of tools. A name that ends with `*` stands for all names with that prefix.
    pub tools: Vec<String>,
    /// Of these tools, the realm offers only the read-only ones.
    #[serde(default)]
    pub read_only: bool,
}

impl Default for Picks {
    fn default() -> Self {
        Self { tools: DEFAULT.iter().map(|name| (*name).to_owned()).collect(), read_only: false }
    }
}

impl Picks {
    /// Reads the selection. Fails if it is unavailable, since the default may expose more than the owner wants. Blocks.
    pub(crate) fn get(realm: &Realm, view: &View) -> Result<Self> {
        if realm.keeps().is_some_and(|kept| !kept.iter().any(|at| KEY.as_bytes().starts_with(at))) {
            return Err(Error::conflict(format!(
                "tools: this light observer does not keep {KEY}; ask a member of the realm"
            )));
        }
        let Some(stored) = kv::get(view, KEY)? else { return Ok(Self::default()) };
        serde_json::from_slice(&stored.value).map_err(|error| {
            Error::conflict(format!(
                "{KEY}: cannot be read ({error}); an owner replaces it with `althing mcp pick`"
            ))
        })
    }

    pub(crate) fn has(&self, name: &str, operation: &Descriptor) -> bool {
        (!self.read_only || only_reads(operation)) && self.tools.iter().any(|pick| fits(pick, name))
    }
}

/// Rejects a pick that matches no tool, so that typos are noticed.
pub(crate) fn check(picks: &[String], catalog: &Catalog<'_>) -> Result<()> {
    if picks.len() > PICKS_MAX {
        return Err(Error::invalid(format!(
            "tools: more than {PICKS_MAX} were given; use patterns like vdfs_*"
        )));
    }
    let is_unknown = |pick: &&String| !catalog.keys().any(|name| fits(pick, name));
    let Some(unknown) = picks.iter().find(is_unknown) else { return Ok(()) };
    let remedy = match catalog.iter().find(|(_, operation)| operation.name == *unknown) {
        Some((name, _)) => format!("the tool for this operation is {name}"),
        None => "`althing mcp tools --all` shows all tools".to_owned(),
    };
    let unknown = on_one_line(unknown, SHOWN_CHARS_MAX);
    Err(Error::invalid(format!("tool {unknown:?}: does not exist; {remedy}")))
}

fn fits(pick: &str, name: &str) -> bool {
    pick.strip_suffix('*').map_or(pick == name, |start| name.starts_with(start))
}
