//! Operations for grants, roles, sessions, status, genesis and snapshots.

use super::{Nothing, blocking, need_sys, reading};
use crate::{api, errors::internal};
use althing_machine::Machine;
use althing_operations::{Context, Operation, session, text, with};
use althing_protocol::{Result, limits};
use althing_realm::{Realm, RestoredSnapshot, Status, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{path::PathBuf, sync::Arc};

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::GRANT_LIST,
            "Lists all grants.",
            need_sys("grants"),
            reading(realm, grants),
        ),
        Operation::needing(
            api::ROLE_LIST,
            "Lists all roles and the keys that hold them.",
            need_sys("grants"),
            reading(realm, roles),
        ),
        Operation::needing(
            session::LIST,
            "Lists the open sessions of an author, and the sequence number that opens the next one.",
            need_sys("sessions"),
            with(realm, sessions),
        )
        .example(json!({})),
        Operation::needing(
            api::REALM_STATUS,
            "Shows the state of the realm on this node.",
            need_sys("status"),
            with(realm, status),
        ),
        Operation::needing(
            "query:genesis.show.v1",
            "Shows the genesis of the realm. The hash chains of the log begin with its hash.",
            need_sys("status"),
            with(realm, genesis),
        ),
        Operation::needing(
            api::SNAPSHOT_SAVE,
            "Writes the state to a file on this node.",
            need_sys("snapshot"),
            with(realm, save),
        ).works_alone()
        .example(json!({"name": "before-upgrade"})),
    ]
}

/// The grants of the realm.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Grants {
    /// One item for each grant.
    pub grants: Vec<Grant>,
}

/// A permission to use a method.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Grant {
    /// The grant's id, as required by `action:grant.revoke.v1`.
    pub id: u64,
    /// `key:HEX`, `role:NAME`, `program:ID` or `any`.
    pub subject: String,
    /// A program, or `*`.
    pub program: String,
    /// A method, several separated by `|`, or `*`.
    pub method: String,
    /// Path prefix. Present if it is text. Without any prefix the grant applies everywhere.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prefix: Option<String>,
    /// Path prefix in base64. Present if it is not text.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub prefix_base64: Option<String>,
    /// Whether the grant reserves its path: grants for shorter prefixes do not apply there.
    pub exclusive: bool,
    /// When the grant expires, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_us: Option<u64>,
}

impl Grant {
    pub(crate) fn new(id: u64, grant: althing_protocol::v1::Grant) -> Self {
        let (prefix, prefix_base64) = text::text_or_base64(grant.prefix);
        Self {
            id,
            subject: grant.subject,
            program: grant.program,
            method: grant.method,
            prefix: prefix.filter(|prefix| !prefix.is_empty()),
            prefix_base64,
            exclusive: grant.exclusive,
            expires_us: (grant.expires_us > 0).then_some(grant.expires_us),
        }
    }
}

fn grants(machine: &Machine, view: &View, _: Nothing) -> Result<Grants> {
    let grants = machine.grant_list(view).map_err(internal)?;
    let grants = grants.into_iter().map(|(id, grant)| Grant::new(id, grant));
    Ok(Grants { grants: grants.collect() })
}

/// The roles of all keys.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Roles {
    /// One item for each key in each role.
    pub members: Vec<Member>,
}

/// A role assignment.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Member {
    /// The role.
    pub role: String,
    /// Public key that holds the role.
    pub key: String,
}

fn roles(machine: &Machine, view: &View, _: Nothing) -> Result<Roles> {
    let members = machine.role_list(view).map_err(internal)?;
    let members = members.into_iter().map(|(role, key)| Member { role, key: key.to_string() });
    Ok(Roles { members: members.collect() })
}

async fn sessions(
    realm: Arc<Realm>,
    context: Context,
    input: session::ListInput,
) -> Result<session::ListOutput> {
    let author = match &input.author {
        Some(hex) => text::public_key("author", hex)?,
        None => context.caller.key,
    };
    let view = realm.view(context.read).await?;
    blocking(move || {
        let (next_open, open) = realm.machine().session_list(&view, &author).map_err(internal)?;
        let sessions = open.into_iter().map(|open| session::Session {
            session: open.session,
            label: open.state.label,
            floor: (open.state.highest + 1).saturating_sub(limits::SESSION_WINDOW),
            next: open.state.highest + 1,
            used: open.state.used,
        });
        let sessions = sessions.collect();
        Ok(session::ListOutput { author: author.to_string(), next_open, sessions })
    })
    .await
}

async fn status(realm: Arc<Realm>, _: Context, _: Nothing) -> Result<Status> {
    blocking(move || realm.status()).await
}

/// The realm's genesis document.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct GenesisShown {
    /// The realm's id: the hash of the genesis.
    pub realm: String,
    /// The encoded genesis message, in base64.
    pub genesis_base64: String,
}

async fn genesis(realm: Arc<Realm>, _: Context, _: Nothing) -> Result<GenesisShown> {
    let genesis_base64 = text::encode_base64(&realm.genesis());
    Ok(GenesisShown { realm: realm.id().to_string(), genesis_base64 })
}

/// A snapshot's name.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SaveInput {
    /// Name of the file in the realm's `snapshots` directory, without its extension. Default:
    /// `at-INDEX`, with the index of the state.
    pub name: Option<String>,
}

/// A snapshot that the node wrote.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Saved {
    /// Path of the file on this node.
    pub path: PathBuf,
    /// A summary of the snapshot's contents.
    #[serde(flatten)]
    pub snapshot: RestoredSnapshot,
}

async fn save(realm: Arc<Realm>, _: Context, input: SaveInput) -> Result<Saved> {
    let index = realm.local_view().applied().index;
    let name = input.name.unwrap_or_else(|| format!("at-{index}"));
    // Validate the name, so that callers cannot supply a path.
    althing_protocol::ProgramId::new(name.as_str()).map_err(|_| {
        althing_protocol::Error::invalid(format!(
            "name {name:?}: use 1 to 64 characters of a-z 0-9 - _, starting with a letter"
        ))
    })?;
    let dir = realm.dir().join("snapshots");
    tokio::fs::create_dir_all(&dir).await.map_err(internal)?;
    let path = dir.join(format!("{name}.snapshot"));
    let path = std::path::absolute(path).map_err(internal)?;
    let snapshot = realm.save_snapshot(&path).await?;
    Ok(Saved { path, snapshot })
}
