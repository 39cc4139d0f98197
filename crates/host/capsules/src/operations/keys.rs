//! Operations on the realm keys.

use super::{of_owner, with};
use crate::{Capsules, Concluded, access::write_need, api, path::RESERVED};
use althing_context::Retries;
use althing_keys::Secret;
use althing_operations::{Context, Effect, Nothing, Operation};
use althing_protocol::{Error, Hash, Kind, Result};
use althing_realm::Freshness;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::KEYS_ROTATE,
            "Creates a new realm key that only the current members get. A realm without keys is not changed.",
            of_owner(),
            |input: &RotateInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, rotate),
        )
        .effect(Effect::RotatesRealmKeys),
        Operation::local_action(
            api::KEYS_EXPORT,
            "Returns the realm keys unencrypted. Anyone who has them can read the chunks of this realm.",
            of_owner(),
            |_: &Nothing| Ok(write_need(RESERVED, false)),
            with(capsules, export),
        ),
        Operation::local_action(
            api::KEYS_IMPORT,
            "Gives exported realm keys to the members, and rotates the keys.",
            of_owner(),
            |input: &ImportInput| Ok(write_need(RESERVED, input.sign)),
            with(capsules, import),
        )
        .effect(Effect::RotatesRealmKeys)
        .example(json!({"export": {"realm": "ab".repeat(32), "keys": ["cd".repeat(32)]}})),
    ]
}

/// Options for key rotation.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RotateInput {
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn rotate(
    capsules: Arc<Capsules>,
    context: Context,
    input: RotateInput,
) -> Result<Concluded> {
    Ok(replace_keys(&capsules, &context, Vec::new(), input.sign).await?.unwrap_or_default())
}

/// Adds `imported` and a new key. Returns `None` if the realm has no keys.
async fn replace_keys(
    capsules: &Arc<Capsules>,
    context: &Context,
    imported: Vec<Secret>,
    client_signs: bool,
) -> Result<Option<Concluded>> {
    // The nodes rewrite the keys too, after a restore, a join or a removal, which is just when people rotate them.
    let mut retries = Retries::default();
    loop {
        let imported = imported.clone();
        let rotate = |this: &Capsules, view: &_| this.keyring.rotate(view, imported);
        let Some(change) = capsules.inspect(Freshness::Linearizable, rotate).await? else {
            return Ok(None);
        };
        match capsules.conclude(context, change.into(), client_signs).await {
            Err(error) if error.kind == Kind::Conflict && retries.wait().await => {}
            concluded => return concluded.map(Some),
        }
    }
}

/// The unencrypted realm keys.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Export {
    /// The id of the realm.
    pub realm: String,
    /// The keys in hexadecimal, the oldest first.
    pub keys: Vec<String>,
}

async fn export(capsules: Arc<Capsules>, _: Context, _: Nothing) -> Result<Export> {
    let (_, keys) = capsules.keyring.provide().await?;
    let keys = keys.all().iter().map(|key| Hash(*key.expose()).to_string()).collect();
    Ok(Export { realm: capsules.realm.id().to_string(), keys })
}

/// Keys to restore.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportInput {
    /// The output of `action:keys.export.v1`.
    pub export: Export,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn import(
    capsules: Arc<Capsules>,
    context: Context,
    input: ImportInput,
) -> Result<Concluded> {
    let realm = capsules.realm.id();
    if input.export.realm.parse() != Ok(realm) {
        return Err(Error::invalid(format!(
            "keys: belong to another realm; import an export of realm {realm}"
        )));
    }
    // The parser's error would include the secret.
    let parse = |text: &String| text.parse().ok().map(|Hash(bytes)| Secret::new(bytes));
    let secrets: Option<Vec<_>> = input.export.keys.iter().map(parse).collect();
    let secrets = secrets.filter(|all| !all.is_empty()).ok_or_else(|| {
        Error::invalid("keys: expected keys of 64 hexadecimal digits; the export is damaged")
    })?;
    replace_keys(&capsules, &context, secrets, input.sign).await?.ok_or_else(|| {
        Error::conflict(
            "keys: the realm's current state has no files; restore a later snapshot first",
        )
    })
}
